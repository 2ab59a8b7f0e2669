// SPDX-License-Identifier: Apache-2.0
//
// Runs this node's replicas of all shards: their Raft members, leadership, membership changes and
// snapshots. RaftHost has no threads. RaftDriver or a simulation calls Turn, which processes all
// pending input, whenever input arrives and at next_turn().
//
//     appends to a leader's log ─┐                   ┌─▶ StoredRaftLog: one write for all
//     messages of other nodes ───┼─▶ Turn (MultiRaft)┼─▶ messages to other nodes
//     time ──────────────────────┘                   └─▶ ReplicaStore::Apply ─▶ commits
//
// A new leader first applies all earlier entries, and then opens its ReplicaStore for appends on
// another thread (replica-leads). A leader that steps down closes the store's log on that thread.
//
// A node that has lost its directory returns with a new member id. Each leader removes the old
// member and adds the new one as a learner, which becomes a voter once it has a snapshot
// (snapshot_transfer.h) and nearly all later entries.
//
// Lifecycle: Open, Start, turns, End. End fails uncommitted appends, and the logs then refuse
// requests. Threads: Thread-safe, but turns must not overlap, and End follows the last one.
// Ownership: the threads and all that Options refers to outlive it. Errors: Open and Start report a
// Status.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/memory_pools.h"
#include "broker/replicas/disk/member_list.h"
#include "broker/replicas/disk/read_rounds.h"
#include "broker/replicas/disk/replica_store.h"
#include "broker/replicas/disk/snapshot_transfer.h"
#include "broker/replicas/disk/stored_raft_log.h"
#include "broker/replicas/raft/multi_raft.h"
#include "broker/store/disk/disk_counters.h"
#include "broker/store/disk/group_threads.h"
#include "broker/store/rocks/space_watch.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::replicas {

class RaftHost : private MultiRaft::Owner, private SnapshotTransfer::Owner {
 public:
  // Ticks without hearing from the leader, after which a member may elect another one.
  static constexpr int kElectionTicks = 4;
  // How long followers may wait to hear of a commit when no other entry follows (multi_raft.h).
  static constexpr Duration kCommitNoticeDelay = std::chrono::milliseconds(2);

  // A shard's state as its leader in `term` sees it.
  struct LeaderView {
    Term term = 0;
    // The shard's storage nodes that are unavailable, not yet voters, or lagging.
    std::vector<std::string> lacking{};
    std::vector<MemberId> members{};
    // The log index at which `members` is valid.
    LogIndex as_of = 0;

    bool operator==(const LeaderView&) const = default;
  };

  // Callbacks. They run within a turn, unless stated otherwise.
  class Owner {
   public:
    // Sends a message to another member; it may be lost. Also called on GroupThreads::copies.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // Reports that this node now leads the shard, or with term 0 that it no longer does. `unheard`
    // is true if subscribers may have missed messages that were committed after the previous leader
    // had gone. Called on GroupThreads::leads.
    virtual void OnLeading(GroupId group, Term term, bool unheard) = 0;
    // Reports a changed view of a shard that this node leads.
    virtual void OnMembers(GroupId, const LeaderView&) {}
    // Called with false if this leader has stalled for so long that another node may lead by now,
    // and with true once a quorum has confirmed its leadership again.
    virtual void OnLeadershipCertain(GroupId, bool /*sure*/) {}
    // Returns the rate limit for snapshots (SnapshotTransfer::Owner). Called on
    // GroupThreads::copies.
    virtual uint64_t copy_rate() const { return 0; }

   protected:
    ~Owner() = default;
  };
  struct Options {
    // Holds the Raft logs of all shards, and a subdirectory for each replica.
    std::string directory;
    // Raft's unit of time. A follower campaigns after 4 to 7 ticks without hearing from a leader.
    Duration tick = std::chrono::milliseconds(125);
    // Options for the DiskLog of each shard that this node leads. `random` also generates this
    // node's member id and the tokens of its proposals.
    store::DiskLogOptions disk{};
    // A shard's Raft log is compacted once it has `log_bytes`, but entries that a member lacks are
    // kept up to `log_bytes_max`. A member that is further behind gets a snapshot. `log_bytes` is
    // also the size of a segment file.
    uint64_t log_bytes = 8 << 20;
    uint64_t log_bytes_max = 256 << 20;
    // A log that fills slowly is truncated once in this many ticks, so that the space and the
    // memtables of messages that have expired do not wait for `log_bytes`.
    uint64_t log_ticks = 480;
    // Heartbeats go out only every second tick, because idle shards use CPU for each one. The
    // memory limit of `disk.budget` lowers the sizes.
    RaftOptions raft{.election_ticks = kElectionTicks, .heartbeat_ticks = 2};
    Owner& owner;
    core::CommitListener& listener;
    const Clock& clock;
    observability::Log& log;
  };
  RaftHost(Options options, const store::GroupThreads& threads);
  ~RaftHost() = default;
  RaftHost(const RaftHost&) = delete;
  RaftHost& operator=(const RaftHost&) = delete;

  Status Open();

  // Returns this node's member id in all shards. A node that loses its directory gets a new id.
  MemberId self() const { return raft_log_->id(); }

  struct Group {
    GroupId id = 0;
    // The initial members, identical on all nodes. A node that is not among them needs a snapshot.
    MemberList members;
    // The storage nodes that should hold the shard's replicas.
    std::vector<std::string> keepers{};
  };
  // Opens the replicas and starts their members. Start each shard only once, and call Start before
  // any method below. `done` runs in the next turn, or at once if opening fails.
  void Start(const std::vector<Group>& groups, std::function<void(const Status&)> done);

  // Processes pending messages, tasks, appends and ticks.
  void Turn();
  // Returns when the next turn is due if no input arrives.
  Instant next_turn() const {
    return std::min({next_tick_, commit_notices_due_, flush_check_due_});
  }
  void End();

  // Returns null if the shard has not been started.
  ReplicaStore* Find(GroupId group) const;
  std::vector<GroupId> groups() const;
  // Reads history from the local replica. `done` gets nullopt if the replica lacks the messages.
  // Returns false, without calling `done`, if the shard has not been started or after End.
  bool ReadCopy(GroupId group, const core::ReadRequest& request,
                std::function<void(std::optional<core::ReadAnswer>)> done);
  // Queues a Raft message or a snapshot message from another member. While too many bytes are
  // queued, appends are dropped, and the leaders send them again.
  void Receive(GroupId group, MemberId from, std::string message);
  // Sets the storage nodes of each shard. Leaders add the new nodes at once. They remove the old
  // ones when all new nodes have caught up, but only if `agreed`: until then, nodes may know of
  // different changes.
  void SetKeepers(std::map<GroupId, std::vector<std::string>> keepers, bool agreed);
  // Deletes the local replica if the view does not list this node. A node that has the entry
  // `as_of` ignores the view: the shard may have added it again, and may rely on what it has
  // stored.
  void DropIfRemoved(GroupId group, LeaderView view);
  // Returns false if the turns have stalled for an election timeout, so that other nodes may lead
  // this node's shards by now. The next tick reports that for each shard
  // (Owner::OnLeadershipCertain).
  bool sure() const { return threads_.clock.Now() < sure_until_.load(); }
  // Asks a quorum whether this node still leads the shard. `done` runs in a turn, or at once with
  // false if the shard is unknown or after End.
  void ConfirmLeadership(GroupId group, const ReadRounds::Done& done);
  // Describes the local replica, so that recovery from quorum loss can choose the best one.
  struct SurvivingReplica {
    GroupId group = 0;
    // Term and index of the last entry. The replica with the highest term, and among those the
    // highest index, is the most complete.
    Term term = 0;
    LogIndex last = 0;
    // Zero if no leader is known. This node's own id while its replica is being replaced or
    // deleted, which prevents a recovery.
    MemberId leader = 0;
    MemberList members{};
    // True if other nodes have recovered the shard without this replica, which has no vote.
    bool replaced = false;
  };
  // Describes all local replicas. `done` runs in the next turn.
  void InspectReplicas(std::function<void(std::vector<SurvivingReplica>)> done);
  // Recovers the shard from the local replica, with this node, named `node`, as its only member.
  // All other nodes rejoin from a snapshot, even former members. `done` runs in a turn. It gets
  // UNAVAILABLE if the shard has a leader or the replica is being replaced, and RESOURCE_EXHAUSTED
  // if the disk is full.
  void Recover(GroupId group, const std::string& node, std::function<void(const Status&)> done);

  // Transfers leadership to `to` once it has caught up. Ignored unless this node leads the shard.
  void HandOver(GroupId group, MemberId to);

  // Returns true if the disk had no space for publishes at the last turn. The node still takes part
  // in Raft until the disk is almost completely full (IsOutOfSpace).
  bool full() const { return full_; }
  // Counts this node's work as a leader since it started, and the topics that it leads now. Each
  // message and topic therefore counts once in the cluster.
  store::StoreStats stats() const;

  // Returns true if this node has lost data that it acknowledged to other nodes, for example
  // because an old directory was restored. Some shards continue without it.
  bool outdated() const { return outdated_; }
  // Marks this node as outdated, because another node has seen a later state of its directory.
  void Outdate();
  // StoredRaftLog describes these two marks.
  uint64_t mark() const { return raft_log_->mark(); }
  uint64_t began() const { return raft_log_->began(); }
  // Sets the connected nodes and their member ids. If a shard's leader is no longer among them, an
  // election starts without waiting for the election timeout.
  void Meet(std::map<std::string, MemberId> nodes);

  // Read and write a named value that is stored beside the Raft logs. Call them only before Start.
  std::string Note(std::string_view name) { return raft_log_->Note(name); }
  void SetNote(std::string_view name, std::string_view value) { raft_log_->SetNote(name, value); }
  // Writes a note at any time: in the next turn, and before any shard that is started later.
  void KeepNote(std::string name, std::string value) {
    Post([this, name = std::move(name), value = std::move(value)] { SetNote(name, value); });
  }

 private:
  // A write batch that the leader's DiskLog has planned, encoded as a Raft entry.
  struct Proposal {
    uint64_t token = 0;
    std::string entry;
    // True while Raft has the proposal. If Raft drops it, it is proposed again.
    bool under_way = false;
  };
  enum class ReplicaState : uint8_t {
    kActive,
    // The Raft member is suspended while threads.leads deletes, replaces or recovers the replica.
    kPaused,
  };
  struct Replica {
    std::unique_ptr<ReplicaStore> store{};
    // The shard's initial members.
    MemberList first{};
    // The storage nodes that should hold the shard's replicas.
    std::vector<std::string> keepers{};
    ReplicaState state = ReplicaState::kActive;
    // True if this node has ever begun to delete the replica. Once it is deleted, even an initial
    // member needs a snapshot to rejoin.
    bool dropped = false;
    // True if other nodes have recovered the shard without this replica, which is kept until their
    // snapshot has arrived.
    bool superseded = false;
    // The last term in which this node, as leader, has applied all entries of earlier terms.
    Term caught_up = 0;
    // The term in which this node leads and may append, or 0.
    Term led_term = 0;
    std::optional<Proposal> proposal{};
    ReadRounds reads{};
    // True while a batch in which every condition failed waits in `reads` for confirmation.
    bool refuses = false;
    // See Owner::OnLeading.
    bool unheard = false;
    // After a stall, the token of the barrier that will confirm this node's leadership. Otherwise
    // 0.
    uint64_t doubt = 0;
    // Bytes applied since the last compaction, and the index through which it compacted.
    uint64_t bytes = 0;
    LogIndex forgotten = 0;
    // Deadlines in ticks: compaction waits for a snapshot transfer until `snapshot_hold_until`, and
    // the next membership change waits until `change_after`.
    uint64_t snapshot_hold_until = 0;
    uint64_t change_after = 0;
    // The last view passed to Owner::OnMembers in this term.
    std::optional<LeaderView> reported{};
    // Index of the last barrier, or 0 until it is applied. A member that has this entry knows the
    // current membership.
    LogIndex barrier = 0;
    // The tick at which a barrier that has not been applied is proposed again.
    uint64_t barrier_after = 0;
  };

  // Runs `task` in the next turn.
  void Post(std::function<void()> task);

  // Fails if the replica is behind the start of its Raft log. Also completes a deletion of the
  // replica that a crash interrupted.
  Status Check(GroupId group, const ReplicaStore& store);
  void Add(const Group& group, std::unique_ptr<ReplicaStore> store);
  // A replica whose memtables are full blocks the turn, and with it all heartbeats. So while many
  // flushes are pending, turns take no new entries.
  bool WaitsForFlushes();
  // Processes the messages, tasks and reads that arrived since the last turn, and a tick if due.
  void TakeInput(bool takes_entries);
  // Returns true if the disk has no space even for Raft entries. The node then steps down and drops
  // all Raft messages until it has space again.
  bool IsOutOfSpace();
  // Gives each replica a turn to free disk space, on threads.copies.
  void ReclaimIfDue(Instant now);
  // Proposes the next write batch of each shard that this node leads, one per shard at a time.
  void Propose();
  // Holds back the results of failed conditions until a quorum confirms this node's leadership,
  // because a later leader may have changed the values.
  void AwaitConfirmedRefusals(Replica& replica);
  void SendDueCommitNotices();
  void Tick();
  // After a stall, proposes a barrier in each shard that this node leads, to confirm that it does.
  void DoubtLeadership();
  void SetOutdated(GroupId group, std::string_view why);
  // Opens or closes each shard's log to match the member's Raft role. Runs after each turn.
  void ReconcileLeadership();
  void BecomeLeader(GroupId group, Replica& replica);
  void StepDown(GroupId group, Replica& replica);
  void CompactLog(GroupId group, Replica& replica);
  // Returns true if this node is an initial member whose replica is neither deleted nor superseded.
  bool IsInitialMember(const Replica& replica) const;
  // Returns the membership as of the last applied entry, with the nodes' current names. Empty if
  // this member needs a snapshot first.
  MemberList MembersOf(const Replica& replica) const;
  void OnMemberGone(MemberId gone);
  void CampaignForOrphans();
  // Proposes at most one membership change towards the shard's storage nodes and their current ids.
  void ReconcileMembers(GroupId group, Replica& replica);
  void ProposeChange(GroupId group, Replica& replica, MemberChange change, MemberId member,
                     const MemberList& members);
  LogIndex StoredBy(GroupId group, MemberId member) const;
  bool HasNearlyAll(GroupId group, MemberId member) const;
  // Proposes a barrier, an entry that changes nothing. A member stores a membership change before
  // it knows that the change is committed. If the leader failed then, the others might lack a vote
  // to elect the next one. A member that has the following barrier knows of the commit.
  void ProposeBarrier(GroupId group, Replica& replica);
  // Returns the nodes for LeaderView::lacking.
  std::vector<std::string> Lacking(GroupId group, const Replica& replica) const;
  void ReportView(GroupId group, Replica& replica);
  // Requests the next snapshot that a shard needs, unless one is already being fetched.
  void RequestSnapshot();
  // Empties the shard's Raft log, and raises its stored term to at least `term`.
  void ForgetLog(GroupId group, Term term = 0);
  // Abandons the Raft log, because other nodes have recovered the shard and are at `term`.
  void Supersede(GroupId group, Replica& replica, Term term);
  // Applies the rest of the Raft log and makes `alone` the only member, on threads.leads.
  void RecoverReplica(GroupId group, const RaftMember& alone,
                      const std::function<void(const Status&)>& done);
  // Replaces the replica with the snapshot that has arrived, if the snapshot is usable.
  void TakeCopy(GroupId group, MemberId from);
  // Implements both Owner interfaces.
  void Send(GroupId group, MemberId to, std::string_view message) final {
    options_.owner.Send(group, to, message);
  }
  void Apply(GroupId group, std::span<const LogEntry> entries) override;
  void OnDropped(GroupId group, uint64_t token) override;
  void OnConfirmed(GroupId group, uint64_t round) override;
  std::string FolderOf(GroupId group) const override;
  Status CopyTo(GroupId group, const std::string& path) override {
    return Find(group)->CopyTo(path);
  }
  void OnSnapshot(GroupId group, MemberId from, bool whole) override;
  uint64_t copy_rate() const override { return options_.owner.copy_rate(); }

  store::DiskCounters counters_;
  const Options options_;
  const core::MemoryPools pools_;
  const store::GroupThreads& threads_;
  std::unique_ptr<StoredRaftLog> raft_log_;
  // Used only in turns.
  std::map<GroupId, Replica> replicas_;
  mutable Mutex stores_mutex_;
  // The stores of `replicas_`, for lookups from other threads.
  std::map<GroupId, ReplicaStore*> stores_ BELFRY_GUARDED_BY(stores_mutex_);
  std::unique_ptr<MultiRaft> raft_;

  Mutex mutex_;
  std::vector<std::pair<GroupId, std::string>> messages_ BELFRY_GUARDED_BY(mutex_);
  size_t message_bytes_ BELFRY_GUARDED_BY(mutex_) = 0;
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::function<void()>> tasks_ BELFRY_GUARDED_BY(mutex_);
  std::set<GroupId> leaving_ BELFRY_GUARDED_BY(mutex_);
  bool ended_ BELFRY_GUARDED_BY(mutex_) = false;

  std::atomic<Instant> sure_until_{Instant()};
  std::atomic<bool> outdated_{false};
  std::atomic<bool> full_{false};
  std::atomic<bool> is_reclaiming_{false};

  // The remaining members are used only in turns, except `exchange_`, which is thread-safe.
  store::SpaceWatch space_;
  Instant next_tick_{};
  Instant reclaim_at_{};
  Instant commit_notices_due_ = Instant::max();
  Instant flush_check_due_ = Instant::max();
  Instant flushes_awaited_until_{};
  uint64_t ticks_ = 0;
  bool storage_nodes_agreed_ = false;
  // A shard whose leader has disconnected. From the next tick on, when all members have noticed,
  // they campaign one per tick until one leads. A member with all entries thus wins without a
  // rival.
  struct Orphan {
    MemberId gone = 0;
    uint64_t since = 0;
  };
  std::map<GroupId, Orphan> orphans_;
  // True while a snapshot of any shard is being fetched.
  bool fetching_snapshot_ = false;
  uint64_t snapshot_after_ = 0;
  std::map<std::string, MemberId> nodes_;
  SnapshotTransfer exchange_;
};

}  // namespace belfry::replicas
