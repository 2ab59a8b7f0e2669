// SPDX-License-Identifier: Apache-2.0
//
// This node's copy of the topics of one group. What the group has agreed on is written into it, in
// the same order on each member:
//
//     another member leads    Apply ─▶ RocksDB
//     this one does           Append ─▶ DiskLog over that RocksDB ─▶ Plan ─▶ the group ─▶ Apply
//
// So an entry of the group's log is what a DiskLog would have written: offsets, epochs, the windows
// of producers and retention are the same everywhere, and the next leader continues from them.
//
//     entry = kind:1(=1) term:8 token:8 rocksdb::WriteBatch   as the leader of that term wrote it
//             kind:1(=2) index:8 [token:8]                    the log up to there is not needed
//             kind:1(=3) …                                    other members (raft_core_abi.h)
//
// How far the copy is, and who the members are, stands in its family `state`:
//
//     "applied"  index    "applied-term"  term of that entry    "members"  raft_members.h
//     "settled"  by which settings all logs of the group are here (arriving_logs.h)
//
// An entry that stands in another term than its own was made by a leader that did not know the end
// of the log any more: it is passed over, everywhere.
//
// Handles of topics point here, and outlive a term. While another node leads, their appends and
// reads end with kOwnerAway.
//
// Threads: Thread-safe but for what the driver does (raft_driver.h): Apply and the rest of its
// part come one after the other, and Lead and Yield are of threads.leads. Ownership: handles of its
// topics may be used for as long as it lives. Errors: a write that fails ends the process.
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
#include "broker/replicas/disk/copy_reader.h"
#include "broker/replicas/disk/raft_members.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/disk_log.h"
#include "broker/store/rocks_store.h"
#include "broker/store/topic_store.h"
#include "broker/store/workers.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

class ReplicaStore final : public core::MessageLog {
 public:
  struct Around {
    // Of the group; made if there is none.
    std::string directory;
    // The same on all members.
    uint64_t store_id = 0;
    store::DiskLogOptions options{};
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
    // They end before this does.
    const store::GroupThreads& threads;
  };
  static StatusOr<std::unique_ptr<ReplicaStore>> Open(Around around);

  // What an entry says.
  struct Entry {
    enum class Kind : uint8_t { kNone = 0, kChanges = 1, kForget = 2, kMembers = 3 };
    Kind kind = Kind::kNone;
    Term term = 0;
    uint64_t token = 0;
    // Of kForget.
    LogIndex through = 0;
    std::string_view changes{};
    // Of kMembers: who they are from there on.
    std::string_view members{};
  };
  static std::string Encode(Term term, uint64_t token, const rocksdb::WriteBatch& changes);
  static std::string EncodeForget(LogIndex through, uint64_t token = 0);
  static Entry Decode(std::string_view data);

  // Up to here it has applied its group's log.
  LogIndex applied() const { return applied_; }
  // Of that entry; 0: unknown.
  Term applied_term() const { return applied_term_; }
  // As of then. None: those that the group began with.
  RaftMembers members() const;
  void Apply(std::span<const LogEntry> entries);
  // What it has applied until now survives the process; false: not yet. Until then it is applied
  // again in the next life, from the group's log, so that each message is logged once. Thread-safe.
  bool Flush();

  // For simulations: what stands in the copy, until another one takes its place.
  store::RocksStore& rows() { return *store_; }

  // Puts the copy as it stands into a new folder.
  Status CopyTo(const std::string& path) {
    MutexLock lock(replacing_);
    return store_->CopyTo(path);
  }
  // On `threads.leads`, while nothing is applied: another member's copy in `path` replaces this
  // one. That copy must have `self` among its members; with `began`, it may also know of no change
  // of members. It must not be from before the last recovery in `term`. It must have applied at
  // least as much as this copy, unless this one is from before that recovery. False: this copy
  // stays, as it does while a log over it is still closing.
  bool Replace(const std::string& path, MemberId self, bool began, Term term);
  // The same with an empty one: this node is no member any more.
  bool Clear();
  // On `threads.leads`, while nothing is applied: the group goes on with this copy, of which `self`
  // is the only member, as if an entry of `term` had come far behind the `rest` of the log. False:
  // it stays as it is, while a log over it is still closing.
  bool Recover(std::span<const LogEntry> rest, const RaftMember& self, Term term);

  // History that this copy has, also while another node leads; none: it is to be asked for there.
  // Blocks. Thread-safe.
  std::optional<core::ReadAnswer> ReadCopy(const core::ReadRequest& request);

  // On `threads.leads`: this node leads the group, and has applied all that came before.
  void Lead(Term term);
  void Yield();
  // Of a leader, while it leads in this term: see DiskWriter.
  const rocksdb::WriteBatch* Plan(Term term);
  void Finish(Term term);
  void StepDown(Term term);
  // In which it led last.
  Term term() const { return term_; }
  bool leads() const { return inner() != nullptr; }
  // The topics of the group, for one term: when that has ended, nothing more is stored. Null:
  // another node leads. The copy cannot be replaced while this is held.
  std::shared_ptr<store::TopicStore> led() const { return inner(); }

  void Append(core::Append append) override;
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override;
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override;
  core::StorePosition committed() const override;
  uint64_t StoreOf(const core::ReplayTopic&) const override { return around_.store_id; }

 private:
  // What stands in a copy's folder of RocksDB's.
  struct Opened {
    std::unique_ptr<store::RocksStore> store{};
    LogIndex applied = 0;
    Term applied_term = 0;
    RaftMembers members{};
  };
  static StatusOr<Opened> OpenCopy(const std::string& path, observability::Log& log);

  ReplicaStore(Around around, Opened opened) : around_(std::move(around)) {
    Take(std::move(opened));
  }
  void Take(Opened opened);
  // The store in `path` is the copy from now on.
  void PutInPlace(const std::string& path);
  // None: another node leads.
  std::shared_ptr<store::DiskLog> inner() const;
  // The same, or none if it leads in another term.
  std::shared_ptr<store::DiskLog> InnerOf(Term term) const;
  void SetMembers(RaftMembers members);
  void Write(rocksdb::WriteBatch& batch, const LogEntry& last);

  const Around around_;
  // Held while the store is copied, or another one takes its place. Apply does without: nothing is
  // applied meanwhile.
  Mutex replacing_;
  std::unique_ptr<store::RocksStore> store_;
  // Held while it is read, or replaced with the store.
  Mutex reading_;
  std::unique_ptr<CopyReader> reader_ BELFRY_GUARDED_BY(reading_);
  std::atomic<LogIndex> applied_{0};
  Term applied_term_ = 0;
  // Of `threads.leads`: logs that are open over it.
  int logs_ = 0;
  std::atomic<Term> term_{0};
  mutable Mutex mutex_;
  // The last term for which StepDown was called, maybe before Lead had opened its log.
  Term ended_term_ BELFRY_GUARDED_BY(mutex_) = 0;
  RaftMembers members_ BELFRY_GUARDED_BY(mutex_);
  // Destroyed on `threads.leads`, whichever thread used it last.
  std::shared_ptr<store::DiskLog> inner_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
