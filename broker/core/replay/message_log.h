// SPDX-License-Identifier: Apache-2.0
//
// The interface behind which replay topics are kept: a store of many topics' logs, in memory, on
// disk, or on several nodes. One contract suite (tests/contract) holds them all to what stands
// here.
//
//     reactor ── Append ──▶ order, de-duplication, storage ── OnCommits ──▶ CommitListener
//     reactor ── Read, Locate ──▶ reader threads ── callback
//
// Threads: Thread-safe; no call blocks on I/O, and no callback runs within a call that a reactor
// makes. Ownership: the log owns its topics' data; handles are counted. Errors: by
// ErrorCode in outcomes and answers; a failed write or sync of a store on disk ends the process,
// so nobody is ever told an outcome that may be wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/message/idempotency_key.h"
#include "broker/core/message/position.h"
#include "broker/core/message/record.h"
#include "broker/core/node/destination.h"
#include "broker/core/replay/record_batch.h"
#include "broker/core/replay/replay_topic.h"
#include "common/error_code.h"

namespace belfry::core {

// Consecutive sequences of a producer.
struct SequenceRun {
  uint64_t first = 0;
  uint32_t count = 0;
};

inline constexpr Offset kNoOffset = std::numeric_limits<Offset>::max();

// Who gets the outcomes: a waiter of a reactor's broker.
struct AppendOwner {
  DestinationId reactor = 0;
  uint64_t waiter = 0;
  // What the append counts for in Node::pending_append_bytes until it is settled.
  size_t bytes = 0;
};

// What one PublishBatch has for one topic.
struct Append {
  Ref<const ReplayTopic> topic{};
  // Empty: nothing is known about the producer, and every message is new.
  std::string producer_id{};
  // Of the records, in order, rising; together as many as there are records.
  std::vector<SequenceRun> sequences{};
  // Not shared yet: the log gives each its position, if it is stored.
  std::vector<Ref<Record>> records{};
  AppendOwner owner{};
  // The broker itself removes values that have expired or whose holder is gone. A full disk does
  // not refuse that.
  bool removes_values = false;
  // Not 0: it is refused unless this node has the log with this tenure (ReplayCatalog::TenureOf).
  uint64_t tenure = 0;
  // The producer may have sent these sequences before, through another session, and that attempt
  // may still be on its way. The log therefore makes its refusals final (PlanAppend).
  bool may_be_resent = false;
  // It was first sent to the log's former place, so the producer's later appends may have overtaken
  // it. The log then refuses it, to preserve the producer's order (PlanAppend).
  bool rerouted = false;
  // See PublishBatch.abandoned_through. Below all of `sequences`.
  uint64_t abandoned_through = 0;
  // In the order of the records. A log in memory refuses these records with kNoIdempotency.
  std::vector<IdempotencyKey> idempotency_keys{};

  // What it takes in memory.
  size_t bytes() const;
};

// What became of consecutive sequences of an Append.
struct AppendPart {
  uint64_t first_sequence = 0;
  uint32_t count = 0;
  // kNone: they are in the log, at base, base + 1, … kSequenceTooOld: nobody knows any more.
  // Otherwise certainly not there.
  ErrorCode error = ErrorCode::kNone;
  // kConditionFailed: the value that is there, or kNoOffset.
  Offset base = 0;
  // What an addition came to, or the number of a lease; then the part is of one message.
  std::optional<int64_t> sum{};
  Idempotency idempotency = Idempotency::kNone;
};

struct Settled {
  AppendOwner owner{};
  // In order of the sequences, all of them.
  std::vector<AppendPart> parts{};
};

// Of one topic, in commit order. Appends that were refused, or that stored nothing, come as commits
// without records.
struct Commit {
  Ref<const ReplayTopic> topic{};
  // What was achieved for its appends: stored, or (memory, durability async) accepted.
  bool stored = false;
  // With consecutive positions. Readers may read them already.
  std::vector<Ref<const Record>> records{};
  std::vector<Settled> settled{};
};

class CommitListener {
 public:
  virtual ~CommitListener() = default;
  // On a thread of the log's own, one call after the other, in commit order. It may wait for a
  // reactor; a reactor never waits for it. But what an Append is refused at once comes beside that,
  // within the Append: so it stands in no queue that is full. There is nothing to wait for in it,
  // and nobody may be called back.
  virtual void OnCommits(std::vector<Commit> commits) = 0;
  // The same for a thread that must not wait: it has run what the last call returned, if anything,
  // and returns what is left to do on one that may. None: nothing is left.
  virtual std::function<void()> BeginCommits(std::vector<Commit> commits) {
    return [this, all = std::make_shared<std::vector<Commit>>(std::move(commits))] {
      OnCommits(std::move(*all));
    };
  }
  // Calls `done`, on any thread, when the commits that were handed on so far have reached their
  // subscribers' nodes, or are known there to be lost.
  virtual void AwaitDelivery(const std::function<void()>& done) { done(); }
  // A log that has had messages was deleted, after its last commit was handed on.
  virtual void OnDeleted(const std::string& /*topic*/) {}
};

// For a store without subscribers.
class NoCommitListener final : public CommitListener {
 public:
  void OnCommits(std::vector<Commit>) override {}
};

// Of a read of a far log: within the 4 MiB that stock gRPC clients take in one message.
inline constexpr size_t kFarReadBytes = 2 << 20;

struct ReadRequest {
  Ref<const ReplayTopic> topic{};
  Offset from = 0;
  // Exclusive.
  Offset to = std::numeric_limits<Offset>::max();
  // Of the chunk; it holds one record at the least, if there is one.
  size_t bytes_max = 256 << 10;
  // Go on behind what is damaged.
  bool skip_damaged = false;
  // Instead of the log, the latest value of each key, in order of their offsets. kNoKeys: the topic
  // keeps none.
  bool values = false;
  // With `values`: of these keys. None: of all.
  std::vector<std::string> keys{};
};

struct ReadAnswer {
  // kStoreDamaged: what is stored there cannot be read; nothing of it is given.
  ErrorCode error = ErrorCode::kNone;
  // The messages from max(from, floor, damaged_to) on. None: there is none before min(to, head).
  Ref<const RecordBatch> chunk{};
  // With skip_damaged: what is before this offset, from max(from, floor) on, is damaged. 0:
  // nothing.
  Offset damaged_to = 0;
  // As of the read.
  Offset floor = 0;
  Offset head = 0;
  // Of values: the offsets of the chunk's messages, and where the next read begins; at `to` or
  // behind, there are no more.
  std::vector<Offset> offsets{};
  Offset through = 0;
};

// A place in a topic that only its log can find.
struct Landmark {
  enum class Kind : uint8_t {
    // The first message that was published at this time or later, µs since the Unix epoch.
    kTime,
    // The first message committed after this commit sequence.
    kCommit,
    // The same, counted in the store that the log was in before it moved (ReplayTopic::moved).
    kCommitBefore,
  };
  Kind kind = Kind::kTime;
  uint64_t value = 0;
};

class MessageLog {
 public:
  virtual ~MessageLog() = default;

  // Stores the records behind what the topic has, in the order of the calls from one thread, but
  // for those whose (producer, sequence) or idempotency key is stored already: these keep their old
  // offsets. The outcome of every record comes through the listener, once.
  virtual void Append(Append append) = 0;

  // Answers on a thread of the log. Fair: a reader's next request stands behind those of others.
  virtual void Read(ReadRequest request, std::function<void(ReadAnswer)> done) = 0;
  // The offset of the landmark, at least the floor; the head, if there is no such message yet.
  virtual void Locate(Ref<const ReplayTopic> topic, Landmark landmark,
                      std::function<void(ErrorCode, Offset)> done) = 0;

  // It is in another region, so each read costs a long round trip.
  virtual bool far() const { return false; }

  // The store, and the last commit sequence that readers can see. A commit that is not in it yet is
  // handed to the listener after this call returns.
  virtual StorePosition committed() const = 0;
  // The store that keeps this topic: StorePosition::store.
  virtual uint64_t StoreOf(const ReplayTopic&) const { return committed().store; }
};

// MessageLog::Read for any handle. A forgotten log is answered within the call, from its handle.
void ReadLog(ReadRequest request, std::function<void(ReadAnswer)> done);
// The evidence that remains if this log ends now.
Forgotten SummaryOf(const ReplayTopic& log);

}  // namespace belfry::core
