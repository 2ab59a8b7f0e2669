// SPDX-License-Identifier: Apache-2.0
//
// Reads what the log of one topic has, up to its head as it was at the beginning, or to the limits
// of the request. The next chunk is asked for when the reader has taken what there is; only a log
// in another region is read in advance.
//
//     where it begins (Locate for a time) ─▶ Read ─▶ OnChunk ─▶ Read ─▶ … ─▶ OnEnd
//
// Threads: Confined to its broker's reactor; the log answers on threads of its own, and each answer
// is posted home. Ownership: by its reader.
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
    // False: reading stops until History::ReadOn.
    virtual bool writable() const = 0;
    virtual void OnChunk(const Ref<const RecordBatch>& chunk) = 0;
    // Instead of OnChunk, if the request selects messages. Empty: the search continues.
    virtual void OnRecords(std::span<const Parcel> records) = 0;
    // Instead of OnRecords, for a reader that can send values as they are. Returns false if it
    // cannot.
    virtual bool OnValues(const RecordBatch& /*chunk*/, std::span<const Offset> /*offsets*/) {
      return false;
    }
    // Nothing is left before `through`; `gap` says which requested messages are lost there.
    virtual void OnRemoved(const ReplayTopic& topic, Offset through,
                           const std::optional<Gap>& gap) = 0;
    // All that a request with `count_values` gets.
    virtual void OnCount(uint64_t /*values*/) {}
    // The topic has no message yet.
    virtual void OnNoLog() = 0;
    // The last call, unless it was OnNoLog.
    virtual void OnEnd(ErrorCode error) = 0;

   protected:
    ~Reader() = default;
  };

  struct Request {
    std::string topic{};
    // Not kResume.
    ReplayStart start{.at = ReplayStart::At::kEarliest};
    // None: all messages.
    std::vector<std::string> keys{};
    // Exclusive; 0: the head.
    Offset to = 0;
    // Another end, also at offset 0. Epoch 0: of any log.
    std::optional<Position> before{};
    uint64_t messages_max = std::numeric_limits<uint64_t>::max();
    uint64_t bytes_max = std::numeric_limits<uint64_t>::max();
    // Instead of messages, how many keys have a value.
    bool count_values = false;
    // Asked before each answer of the log is passed on. Null: the broker itself reads.
    rights::Guard* guard = nullptr;
  };

  History(Broker& broker, Reader& reader, Request request)
      : broker_(broker), reader_(reader), request_(std::move(request)) {
    if (!reads_values()) selected_ = {request_.keys.begin(), request_.keys.end()};
  }

  void Begin();
  // The reader is writable again.
  void ReadOn();
  // The head of the log when reading began; epoch 0: there is no log.
  Position first_head() const { return {topic_ ? topic_->epoch() : 0, head_}; }

 private:
  // Receives the topic's log, which may be on another node, or null if it has none yet.
  using TakeLog = void (History::*)(const Ref<const ReplayTopic>& topic);

  void LookUp(TakeLog take);
  // A log that has moved refuses with kOwnerAway, so it is looked up once more before the history
  // ends with that error.
  void OnFailed(ErrorCode error, TakeLog take);
  void BeginIn(const Ref<const ReplayTopic>& topic);
  void ContinueIn(const Ref<const ReplayTopic>& topic);
  void BeginAtLastMatching();
  // At the first message since `time` that the log still has.
  void BeginAtTime(const Landmark& time, Offset from);
  // At `from`, and reports the requested messages before it that are gone.
  void BeginBehind(ReplayBeginning beginning, Offset from);
  // Retention may have removed that message.
  void BeginAt(Offset from);
  void OnRead(const ReadAnswer& answer);
  // True until the first message of a request for whatever the log has. This node's floor can be
  // older than the log's, and the difference is no loss.
  bool StartsAtAnyFloor() const;
  void Take(const Ref<const RecordBatch>& chunk);
  void TakeValues(const RecordBatch& chunk, std::span<const Offset> offsets);
  // Passes on the requested messages of it.
  void Select(const RecordBatch& chunk, std::span<const Offset> offsets);
  void Count(uint64_t messages, uint64_t bytes);
  bool reads_values() const { return request_.start.at == ReplayStart::At::kState; }
  // False: the reader has lost its permission, and the history has ended.
  bool MayGoOn();
  void Finish();
  // Reports damage that was skipped since the last message.
  void TellDamage();
  void TellLost(Offset through, Gap gap);
  void End(ErrorCode error);
  // Runs `function` on the reactor, unless this History is gone by then.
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
  // Everything before it was delivered, reported as removed, or not requested.
  Offset told_ = 0;
  // Where damage begins that was skipped up to `next_` and is not reported yet.
  std::optional<Offset> damaged_from_;
  Offset end_ = 0;
  // Of the log, when it began.
  Offset head_ = 0;
  // Chunks since the last selected message.
  size_t fruitless_ = 0;
  uint64_t messages_left_ = 0;
  uint64_t bytes_left_ = 0;
  bool reading_ = true;
  // Since the last successful read.
  bool has_failed_ = false;
  bool ended_ = false;
  // Late answers of the log see by it that this object is gone.
  const std::shared_ptr<History*> self_ = std::make_shared<History*>(this);
};

}  // namespace belfry::core
