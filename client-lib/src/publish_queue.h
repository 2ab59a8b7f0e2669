// SPDX-License-Identifier: Apache-2.0
//
// Publishes from the call until their outcome. What is called while a write is under way gathers in
// chunks, already encoded; the next write takes a whole chunk as it is. So batches grow with the
// load and cost no time without it.
//
//   Add -> chunks (encoded, no sequence yet) -> TakeFrame -> in flight (by sequence) -> settled
//             ^                                                |
//             +------- ResumeAfter: what did not arrive -------+
//
//                                    again_ <-- LoseInFlight: STORED or more, with its sequence
//
// What asks for STORED outlives its session: the log knows it by its producer and sequence, so it
// is sent again under them, before anything new, and cannot be stored twice.
// Sequences are given when a frame is taken, so that a publish that expires before leaves no hole.
// The encoded bytes are kept until the outcome: what a broken connection lost is sent again,
// without anybody noticing, if the broker resumes the session. (Not what waits for no answer,
// AckLevel::kNone: its outcome is that it was written.)
//
// Threads: Confined to the holder of ClientCore's mutex. Units: bytes include kOverheadBytes each.
// Ownership: completions move out with their outcome; the caller runs them without the lock.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "belfry/publish.h"
#include "belfry/v1/broker.pb.h"
#include "client-lib/src/transport.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

// A callback of the library itself. It runs on the thread that learns the outcome.
struct InPlaceCallback {
  void operator()(const AddResult& outcome) const { call(outcome); }
  AddCallback call;
};

// Of a thread that waits with ClientCore's mutex, which guards it.
struct AwaitedOutcome {
  std::optional<PublishResult> outcome;
  Condition told;
};

// What receives the outcome: nothing, a future, a callback, or a waiting thread.
using Completion = std::variant<std::monostate, std::promise<PublishResult>, PublishCallback,
                                std::promise<AddResult>, InPlaceCallback, AwaitedOutcome*>;

struct SettledPublish {
  SettledPublish(Completion&& to, AddResult&& result, size_t bytes = 0)
      : done(std::move(to)), outcome(std::move(result)), callback_bytes(bytes) {}

  // Once.
  void Tell();

  Completion done;
  // A callback gets it as what it is: see CallbackOf.
  AddResult outcome;
  // Still counted against the bound until a callback has run: see ReleaseCallbackBytes.
  size_t callback_bytes = 0;
};

struct PublishCounts {
  uint64_t published = 0;
  uint64_t ok = 0;
  uint64_t failed = 0;
  uint64_t unknown = 0;

  uint64_t outcomes() const { return ok + failed + unknown; }
};

class PublishQueue {
 public:
  // A frame this large costs little more per message than a larger one, and keeps its neighbours
  // waiting for less than a millisecond.
  static constexpr size_t kFrameBytesMax = size_t{256} << 10;
  // What a waiting publish costs beside its encoded bytes, roughly: its Pending and the allocations
  // behind a future.
  static constexpr size_t kOverheadBytes = 160;
  // Unsettled: the broker recognises no more of them when they are sent again.
  static constexpr size_t kBatchesInFlightMax = 256;

  PublishQueue(std::string producer_id, size_t bytes_max);

  static size_t CostOf(std::string_view topic, std::string_view payload,
                       const PublishOptions& options);

  // One publish is let in however large it is, if nothing else waits.
  bool HasRoom(size_t cost) const { return bytes_ == 0 || bytes_ + cost <= bytes_max_; }
  bool HalfFree() const { return bytes_ <= bytes_max_ / 2; }
  void Add(std::string_view topic, std::string_view payload, const PublishOptions& options,
           Instant deadline, Completion&& done);
  // Counts a publish that failed before it was added.
  SettledPublish Refuse(Completion done, Error error);

  // The next frame of at most `frame_bytes_max`, if there is one and the broker may be given more.
  // What is too large for any frame is settled.
  std::optional<OutFrame> TakeFrame(size_t frame_bytes_max, std::vector<SettledPublish>* settled);
  // The frame taken last was written. Not for frames of other kinds, nor for one whose write broke
  // off.
  void OnWritten(std::vector<SettledPublish>* settled);
  void OnResults(const v1::PublishResults& results, std::vector<SettledPublish>* settled);
  // The session goes on, and the broker has taken in the sequences up to `through`, whose outcomes
  // come. The rest never arrived: it is unsent again, in front of what waits, without a sequence.
  void ResumeAfter(uint64_t through, std::vector<SettledPublish>* settled);
  // The session that knew of what is in flight is gone: it ends UNKNOWN, or is sent again.
  void LoseInFlight(std::vector<SettledPublish>* settled);
  // `why` there is no session to send them in, if that is known.
  void Expire(Instant now, std::vector<SettledPublish>* settled, const Error& why = Error());
  void CloseAll(std::vector<SettledPublish>* settled);

  void ReleaseCallbackBytes(size_t bytes) { bytes_ -= bytes; }

  bool idle_in_flight() const { return in_flight_.empty(); }
  size_t bytes() const { return bytes_; }
  const PublishCounts& counts() const { return counts_; }
  // Why the latest publish has failed that nobody waits for; the caller resets it.
  std::optional<Error>& unheard_failure() { return unheard_failure_; }
  // Not later than the first deadline; max() if there is none.
  Instant next_deadline() const { return std::min(next_deadline_, next_retry_); }
  // The number of the last publish added, and whether all up to a number are settled.
  uint64_t last_id() const { return last_id_; }
  bool SettledThrough(uint64_t id) const;

 private:
  struct Pending {
    uint64_t id = 0;
    // A retry gets a new id. This is the id of its call, or 0 if it was never held.
    uint64_t first_id = 0;
    // With which it was last sent.
    uint64_t sequence = 0;
    Instant deadline;
    // Where its field stands in the chunk's buffer.
    uint32_t offset = 0;
    uint32_t size = 0;
    AckLevel ack = AckLevel::kAccepted;
    bool settled = false;
    Completion done;
  };
  // Encoded fields of a PublishBatch behind kHeadBytesMax bytes of room.
  struct Chunk {
    std::string buffer;
    std::vector<Pending> entries;
    size_t settled_bytes = 0;
  };
  struct Batch {
    uint64_t first_sequence = 0;
    // The chunk's, shared with the transport.
    std::shared_ptr<const std::string> buffer;
    std::vector<Pending> entries;
    // Entries before this one are settled.
    size_t settled_prefix = 0;
    bool written = false;
    // Sent in an earlier session, too.
    bool again = false;

    uint64_t end_sequence() const { return first_sequence + entries.size(); }
  };

  struct Retry {
    Pending pending;
    // Encoded as a field of a PublishBatch.
    std::string field;
  };
  // The publishes of a topic whose leader is unavailable. See publish_retries.cc.
  struct HeldTopic {
    Error error;
    // Since the last retry.
    bool was_rejected = true;
    // No later id outside this list is of this topic.
    uint64_t sent_through = 0;
    std::optional<Instant> retried_at{};
    // By the ids that they had first, which is the order of the calls.
    std::map<uint64_t, Retry> retries{};
  };

  // Returns the chunk to which a field of this size is to be appended.
  Chunk& ChunkFor(size_t field_size);
  void Hold(HeldTopic& topic, Retry retry);
  // Returns false if the publish cannot be retried.
  bool OnRejected(const Batch& batch, Pending& pending, const Error& error);
  // The publish may be stored, so a retry of an earlier one would be out of order.
  void NotePassed(const Batch& batch, const Pending& pending, std::vector<SettledPublish>* settled);
  void AdvanceRetries(Instant now, std::vector<SettledPublish>* settled);
  void Resend(Retry retry);
  void Drop(const HeldTopic& topic, Retry& retry, std::vector<SettledPublish>* settled);
  // As SettledThrough, but without the held publishes.
  bool PipelineSettledThrough(uint64_t id) const;

  void Settle(Pending& pending, AddResult&& outcome, std::vector<SettledPublish>* settled);
  // What the broker has told of a run of sequences, as far as they are in flight and `most` are
  // enough. Returns how many those are.
  uint64_t SettleRun(const v1::PublishOutcome& outcome, uint64_t most,
                     std::vector<SettledPublish>* settled);
  void SettleAs(const Batch& batch, Pending& pending, const AddResult& told,
                std::vector<SettledPublish>* settled);
  void SettleOk(Pending& pending, std::vector<SettledPublish>* settled);
  void SettleNot(Pending& pending, PublishResult::Kind kind, const Error& error,
                 std::vector<SettledPublish>* settled);
  void PopSettled();
  static void Compact(Chunk& chunk);
  // The batch's entries from `begin` on, as they were before it was sealed.
  static Chunk Unseal(Batch& batch, size_t begin);
  // Takes the entries of the front chunk that fit, as a chunk of their own.
  Chunk SplitFront(size_t body_bytes_max, std::vector<SettledPublish>* settled);
  OutFrame Seal(Chunk chunk, uint64_t first_sequence, bool again);
  // Of again_, a batch of consecutive sequences.
  std::optional<OutFrame> TakeAgain(size_t frame_bytes_max, std::vector<SettledPublish>* settled);
  static bool AnyUnsettled(const Batch& batch);
  // The batch's entries from `begin` on, with their sequences.
  static Batch SplitOff(Batch& batch, size_t begin);

  const std::string producer_id_;
  const size_t bytes_max_;
  std::deque<Chunk> chunks_;
  // Of the chunk that was sent last.
  size_t last_chunk_bytes_ = 0;
  size_t last_chunk_entries_ = 0;
  std::deque<Batch> in_flight_;
  // To be sent again; sequences and ids rise through in_flight_, again_ and chunks_.
  std::deque<Batch> again_;
  uint64_t next_sequence_ = 1;
  // The last one of earlier sessions.
  uint64_t sequences_before_ = 0;
  // The highest sequence that has ended UNKNOWN.
  uint64_t abandoned_through_ = 0;
  uint64_t last_id_ = 0;
  size_t bytes_ = 0;
  Instant next_deadline_ = Instant::max();
  PublishCounts counts_;
  std::optional<Error> unheard_failure_;

  std::map<std::string, HeldTopic, std::less<>> held_;
  size_t held_bytes_ = 0;
  // The first ids of the unsettled publishes that were ever held.
  std::set<uint64_t> retried_;
  Instant next_retry_ = Instant::max();
};

}  // namespace belfry::client
