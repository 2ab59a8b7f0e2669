// SPDX-License-Identifier: Apache-2.0
//
// Reads one topic's log up to its head as of the start of the read, or to the limits of the
// request. Requests the next chunk when the reader has consumed the previous one; only a log in
// another region is read ahead.
//
//     where it begins (Locate for a time) ─▶ Read ─▶ OnChunk ─▶ Read ─▶ … ─▶ OnEnd
//
// Threads: Confined to its broker's reactor; the log answers on threads of its own, and each answer
// is posted to the reactor. Ownership: by its reader.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/message/gap.h"
#include "broker/core/replay/far_reader.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_beginning.h"
#include "broker/core/replay/replay_start.h"
#include "common/error_code.h"
#include "common/topic/topic_map.h"

namespace belfry::core {

class History {
 public:
  class Reader {
   public:
    // If this returns false, reading pauses until History::ReadOn.
    virtual bool writable() const = 0;
    virtual void OnChunk(const Ref<const RecordBatch>& chunk) = 0;
    // Replaces OnChunk if the request selects messages. An empty span means that the search
    // continues.
    virtual void OnRecords(std::span<const Parcel> records) = 0;
    // Replaces OnRecords for a reader that can send key-value entries unchanged. Returns false if
    // the reader cannot.
    virtual bool OnValues(const RecordBatch& /*chunk*/, std::span<const Offset> /*offsets*/) {
      return false;
    }
    // Nothing is left before `through`; `gap` says which requested messages are lost there.
    virtual void OnRemoved(const ReplayTopic& topic, Offset through,
                           const std::optional<Gap>& gap) = 0;
    // The only result of a request with `count_values`.
    virtual void OnCount(uint64_t /*values*/) {}
    // Called if the topic has no messages yet.
    virtual void OnNoLog() = 0;
    // The last call, unless OnNoLog was called instead.
    virtual void OnEnd(ErrorCode error) = 0;

   protected:
    ~Reader() = default;
  };

  struct Request {
    std::string topic{};
    // Must not be kResume.
    ReplayStart start{.at = ReplayStart::At::kEarliest};
    // The keys to select. Empty selects all messages.
    std::vector<std::string> keys{};
    // The exclusive end offset. 0 means the head.
    Offset to = 0;
    // A second exclusive end, which may be at offset 0. Epoch 0 matches any log.
    std::optional<Position> before{};
    uint64_t messages_max = std::numeric_limits<uint64_t>::max();
    uint64_t bytes_max = std::numeric_limits<uint64_t>::max();
    // Requests the number of keys that have a value, instead of messages.
    bool count_values = false;
    // Checked before each answer of the log is passed on. Null if the broker itself reads.
    rights::Guard* guard = nullptr;
  };

  History(Broker& broker, Reader& reader, Request request)
      : broker_(broker), reader_(reader), request_(std::move(request)) {
    if (!reads_values()) selected_ = {request_.keys.begin(), request_.keys.end()};
  }

  void Begin();
  // Resumes reading. Call when the reader is writable again.
  void ReadOn();
  // Returns the head of the log when reading began. The epoch is 0 if there is no log.
  Position first_head() const { return {topic_ ? topic_->epoch() : 0, head_}; }

 private:
  // Receives the topic's log, which may be on another node, or null if it has none yet.
  using TakeLog = void (History::*)(const Ref<const ReplayTopic>& topic);

  void LookUp(TakeLog take);
  // A log that has moved refuses with kOwnerAway, so it is looked up once more at once, and then
  // at each tick while AwaitsLog holds.
  void OnFailed(ErrorCode error, TakeLog take);
  // True while a client's read may wait for a log that is still arriving at its new place.
  bool AwaitsLog() const;
  void BeginIn(const Ref<const ReplayTopic>& topic);
  void ContinueIn(const Ref<const ReplayTopic>& topic);
  void BeginAtLastMatching();
  // Begins at `from`, the first message since `time` that the log still has.
  void BeginAtTime(const Landmark& time, Offset from);
  // Begins at `from`, and reports the requested messages before it that are gone.
  void BeginAfterGap(ReplayBeginning beginning, Offset from);
  // Retention may already have removed the message at `from`.
  void BeginAt(Offset from);
  void OnRead(const ReadAnswer& answer);
  // True until the first message of a request for whatever the log has. This node's floor can be
  // older than the log's, and the difference is no loss.
  bool StartsAtAnyFloor() const;
  void Take(const Ref<const RecordBatch>& chunk);
  void TakeValues(const RecordBatch& chunk, std::span<const Offset> offsets);
  // Passes on the chunk's requested messages.
  void Select(const RecordBatch& chunk, std::span<const Offset> offsets);
  void Count(uint64_t messages, uint64_t bytes);
  bool reads_values() const { return request_.start.at == ReplayStart::At::kState; }
  // Returns false if the history has ended. Ends it if the reader has lost its login or permission.
  bool MayGoOn();
  void Finish();
  // Reports damage that was skipped since the last message.
  void TellDamage();
  void TellLost(Offset through, Gap gap);
  void End(ErrorCode error);
  // Wraps `function` to run on the reactor, unless this History is gone by then.
  template <class Function>
  auto AtHome(Function function);

  Broker& broker_;
  Reader& reader_;
  const Request request_;
  // The request's keys, for a search in the log. Values are selected by the log.
  TopicSet selected_;
  Ref<const ReplayTopic> topic_;
  std::unique_ptr<FarReader> far_reader_;
  Offset next_ = 0;
  // Everything before this offset was delivered, reported as removed, or not requested.
  Offset told_ = 0;
  // The start of the damaged range, up to `next_`, that was skipped but not yet reported.
  std::optional<Offset> damaged_from_;
  Offset end_ = 0;
  // The head of the log when reading began.
  Offset head_ = 0;
  // The number of chunks since the last selected message.
  size_t chunks_without_match_ = 0;
  uint64_t messages_left_ = 0;
  uint64_t bytes_left_ = 0;
  bool reading_ = true;
  // The time of the first failed read or lookup since the last successful read.
  std::optional<Instant> failing_since_;
  // The number of consecutive failures after which the log's node was unreachable.
  uint32_t unreachable_failures_ = 0;
  bool ended_ = false;
  // Late answers of the log hold a weak pointer to this, to detect that the object is gone.
  const std::shared_ptr<History*> self_ = std::make_shared<History*>(this);
};

}  // namespace belfry::core
