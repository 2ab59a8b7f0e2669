// SPDX-License-Identifier: Apache-2.0
//
// This node's replica of one shard's topics. Every member applies the shard's committed entries to
// its replica, in the same order:
//
//     on a follower    Apply ─▶ RocksDB
//     on the leader    Append ─▶ DiskLog over that RocksDB ─▶ Plan ─▶ Raft ─▶ Apply
//
// A Raft entry is the batch that a DiskLog would have written. Offsets, epochs, deduplication
// windows and retention are thus the same on all replicas, and a new leader continues from them.
//
//     entry = kind:1(=1) term:8 token:8 rocksdb::WriteBatch   planned by the leader of that term
//             kind:1(=2) index:8 [token:8]                    compact through index; 0 is a barrier
//             kind:1(=3) …                                    membership change (raft_core_abi.h)
//
// The token is a random number by which the leader recognizes its proposal when it is applied.
//
// The column family `state` holds the replica's position and the membership:
//
//     "applied"  index    "applied-term"  term of that entry    "members"  member_list.h
//     "settled"  the settings under which all of the shard's logs have arrived (arriving_logs.h)
//
// All members skip a batch that was committed in another term than it was planned in, because its
// leader no longer knew the end of the log.
//
// Topic handles point to this object and outlive a term. While another node leads, their appends
// and reads fail with kOwnerAway.
//
// Threads: Thread-safe, except for the calls of RaftHost: Apply, Plan, Finish and StepDown must not
// overlap, and Lead and Yield run on threads.leads. Ownership: topic handles are usable for as long
// as the store lives. Errors: a failed write ends the process.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/replicas/disk/member_list.h"
#include "broker/replicas/disk/replica_reader.h"
#include "broker/replicas/disk/replica_reclaimer.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/workers.h"

namespace belfry::replicas {

class ReplicaStore final : public core::MessageLog {
 public:
  struct Around {
    // The shard's directory, created if it does not exist.
    std::string directory;
    // Must be the same on all members.
    uint64_t store_id = 0;
    store::DiskLogOptions options{};
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
    // Must finish their tasks for this store before it is destroyed.
    const store::GroupThreads& threads;
  };
  static StatusOr<std::unique_ptr<ReplicaStore>> Open(Around around);

  // A decoded Raft entry.
  struct Entry {
    enum class Kind : uint8_t { kNone = 0, kChanges = 1, kForget = 2, kMembers = 3 };
    Kind kind = Kind::kNone;
    Term term = 0;
    uint64_t token = 0;
    // The index to compact through, if the kind is kForget.
    LogIndex through = 0;
    std::string_view changes{};
    // The new membership, if the kind is kMembers.
    std::string_view members{};
  };
  static std::string Encode(Term term, uint64_t token, const rocksdb::WriteBatch& changes);
  static std::string EncodeCompact(LogIndex through, uint64_t token = 0);
  static Entry Decode(std::string_view data);

  // Returns the index of the last applied entry.
  LogIndex applied() const { return applied_; }
  // Returns the term of the last applied entry, or 0 if it is unknown.
  Term applied_term() const { return applied_term_; }
  // Returns the membership as of the last applied entry. Empty if it has never changed.
  MemberList members() const;
  void Apply(std::span<const LogEntry> entries);
  // Makes all applied entries durable; returns false if it cannot yet. The replica has no
  // write-ahead log, so that each message is logged only once: after a crash, unflushed entries are
  // applied again from the Raft log. Thread-safe.
  bool Flush();

  // See ReplicaReclaimer::Step. Thread-safe.
  void Reclaim(const ReplicaReclaimer::Situation& situation) {
    MutexLock lock(replacing_);
    reclaimer_->Step(situation);
  }
  // Exposes the database to simulations. The reference is valid until the replica is replaced.
  store::RocksStore& rows() { return *store_; }

  // Writes a snapshot of the replica into a new directory.
  Status CopyTo(const std::string& path) {
    MutexLock lock(replacing_);
    return store_->CopyTo(path);
  }
  // Replaces the replica with the snapshot in `path`. The snapshot must list `self` as a member; if
  // `began` (this node is an initial member), it may instead have no membership change. It must not
  // predate the recovery encoded in `term`. It must have applied at least as much as the replica,
  // unless the replica predates that recovery. Returns false if the snapshot is rejected, or while
  // the leader's log is still closing. Call it on `threads.leads`, with Apply paused.
  bool Replace(const std::string& path, MemberId self, bool began, Term term);
  // Replaces the replica with an empty one, after this node has left the shard. Called like
  // Replace.
  bool Clear();
  // Recovers the shard from this replica: applies `rest`, the unapplied Raft entries, makes `self`
  // the only member, begins new epochs, and skips far ahead to an index in `term` (ADR 0018).
  // Returns false while the leader's log is still closing. Called like Replace.
  bool Recover(std::span<const LogEntry> rest, const RaftMember& self, Term term);

  // Reads history from the replica, even on a follower. Returns nullopt if the leader must be
  // asked. Blocks. Thread-safe.
  std::optional<core::ReadAnswer> ReadCopy(const core::ReadRequest& request);

  // Lead opens the DiskLog once this node leads and has applied all earlier entries; Yield releases
  // it. Both run on `threads.leads`.
  void Lead(Term term);
  void Yield();
  // These three forward to the DiskLog of `term`, if it is open. Plan returns the next batch to
  // replicate: null if no append waits, and empty if every condition in it failed. Finish reports
  // the batch's publish results once it is applied. After StepDown, the log stores nothing.
  const rocksdb::WriteBatch* Plan(Term term);
  void Finish(Term term);
  void StepDown(Term term);
  // Returns the last term in which this node led.
  Term term() const { return term_; }
  bool leads() const { return inner() != nullptr; }
  // Returns the shard's topics for the current term, or null if another node leads. They store
  // nothing after that term. The replica cannot be replaced while the pointer is held.
  std::shared_ptr<store::TopicStore> led() const { return inner(); }

  void Append(core::Append append) override;
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override;
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override;
  core::StorePosition committed() const override;
  uint64_t StoreOf(const core::ReplayTopic&) const override { return around_.store_id; }

 private:
  // An opened RocksDB directory, and the state read from it.
  struct Opened {
    std::unique_ptr<store::RocksStore> store{};
    LogIndex applied = 0;
    Term applied_term = 0;
    MemberList members{};
  };
  static StatusOr<Opened> OpenReplicaDb(const std::string& path, observability::Log& log);

  ReplicaStore(Around around, Opened opened) : around_(std::move(around)) {
    Take(std::move(opened));
  }
  void Take(Opened opened);
  // Moves the database in `path` into the replica's place, and opens it.
  void PutInPlace(const std::string& path);
  // Returns the leader's DiskLog, or null if another node leads.
  std::shared_ptr<store::DiskLog> inner() const;
  // Returns the leader's DiskLog, or null unless this node leads in `term`.
  std::shared_ptr<store::DiskLog> InnerOf(Term term) const;
  void SetMembers(MemberList members);
  void Write(rocksdb::WriteBatch& batch, const LogEntry& last);

  const Around around_;
  // Held while the database is snapshotted, flushed, reclaimed, recovered or replaced. Apply does
  // not take it, because Apply is paused during a replacement.
  Mutex replacing_;
  std::unique_ptr<store::RocksStore> store_;
  // Held during each write, after `replacing_`.
  Mutex applying_;
  std::optional<ReplicaReclaimer> reclaimer_;
  // Held while `reader_` is used, or replaced together with the database.
  Mutex reading_;
  std::unique_ptr<ReplicaReader> reader_ BELFRY_GUARDED_BY(reading_);
  std::atomic<LogIndex> applied_{0};
  Term applied_term_ = 0;
  // Number of open DiskLogs over the database. Used only on `threads.leads`.
  int logs_ = 0;
  std::atomic<Term> term_{0};
  mutable Mutex mutex_;
  // The last term for which StepDown was called, maybe before Lead had opened its log.
  Term ended_term_ BELFRY_GUARDED_BY(mutex_) = 0;
  MemberList members_ BELFRY_GUARDED_BY(mutex_);
  // Destroyed on `threads.leads`, whichever thread used it last.
  std::shared_ptr<store::DiskLog> inner_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
