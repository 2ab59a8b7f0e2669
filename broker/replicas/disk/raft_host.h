// SPDX-License-Identifier: Apache-2.0
//
// This node's members of all groups, and which of them lead. It has no threads: raft_driver.h, or
// a simulation, calls Turn when something has come, and with time.
//
//     appends to a leader's log ─┐                   ┌─▶ StoredRaftLog: one write for all
//     messages of other nodes ───┼─▶ Turn (Replicas) ┼─▶ messages to other nodes
//     time ──────────────────────┘                   └─▶ ReplicaStore::Apply ─▶ commits
//
// A member that has become the leader, and has applied all that came before, opens its ReplicaStore
// for appends on another thread (replica-leads); one that steps down closes it there.
//
// A node that has lost its directory comes back as another member. Each leader then takes the old
// one out of its group, and the new one in: without a vote until it has a copy (copy_exchange.h)
// and nearly all that came since.
//
// Lifecycle: Open, Start, turns, End. After that, appends that wait for agreement fail, and the
// logs refuse requests. Threads: Thread-safe, but turns come one after the other, and End after the
// last. Ownership: what Options refers to outlives it, as do the threads. Errors: Open and Start,
// as Status.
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

#include "broker/replicas/disk/copy_exchange.h"
#include "broker/replicas/disk/raft_members.h"
#include "broker/replicas/disk/read_rounds.h"
#include "broker/replicas/disk/replica_store.h"
#include "broker/replicas/disk/stored_raft_log.h"
#include "broker/replicas/raft/replicas.h"
#include "broker/store/disk_counters.h"
#include "broker/store/group_threads.h"
#include "broker/store/space_watch.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::replicas {

class RaftHost : private Replicas::Owner, private CopyExchange::Owner {
 public:
  // A member that hears nothing for so long may elect another leader.
  static constexpr int kElectionTicks = 4;
  // Ahead of what a member has acknowledged: one that was away gets a few MiB at a time.
  static constexpr int kMessagesInFlight = 8;
  // Of each group's newest entries.
  static constexpr uint64_t kCacheBytes = 2 << 20;
  // How long followers may wait to hear of a commit when no other entry follows (replicas.h).
  static constexpr Duration kCommitNoticeDelay = std::chrono::milliseconds(2);

  // Of a group, as the leader of this term knows it.
  struct LeaderView {
    Term term = 0;
    // The nodes that are to keep it and are away, or do not have all of it. Without the others it
    // can do.
    std::vector<std::string> lacking{};
    std::vector<MemberId> members{};
    // `members` holds as of the entry with this index. 0: an older release leads.
    LogIndex as_of = 0;

    bool operator==(const LeaderView&) const = default;
  };

  // In a turn, if nothing else is said.
  class Owner {
   public:
    // To another member, also on GroupThreads::copies; it may lose messages.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // On GroupThreads::leads: this node leads the group from now on, or (term 0) does not any more.
    // `unheard`: it has messages that were committed when the last leader was gone, and that
    // subscribers may not have got.
    virtual void OnLeading(GroupId group, Term term, bool unheard) = 0;
    // Who belongs to a group that this node leads.
    virtual void OnMembers(GroupId, const LeaderView&) {}
    // This node leads the group, but stood still for so long that another one may lead by now
    // (false); a majority has confirmed since then that it does lead (true).
    virtual void OnSure(GroupId, bool /*sure*/) {}
    // See CopyExchange::Owner. On GroupThreads::copies.
    virtual uint64_t copy_rate() const { return 0; }

   protected:
    ~Owner() = default;
  };
  struct Options {
    // Holds the logs of all groups and a folder for each copy.
    std::string directory;
    // A follower that hears nothing for 4 to 8 of them wants to lead.
    Duration tick = std::chrono::milliseconds(125);
    // Of each copy that leads. `random` also gives the numbers of this member and of its proposals.
    store::DiskLogOptions disk{};
    // So much of a group's log is kept before its beginning is forgotten; while a member lacks it,
    // so much more. One that is away for longer gets a copy. `log_bytes` is also the size of the
    // files with the logs of all groups.
    uint64_t log_bytes = 8 << 20;
    uint64_t log_bytes_max = 256 << 20;
    // A log that fills slowly is truncated once in this many ticks, so that the space and the
    // memtables of messages that have expired do not wait for `log_bytes`.
    uint64_t log_ticks = 480;
    // Of few idle groups: sixteen of them cost something with each tick.
    RaftOptions raft{.election_ticks = kElectionTicks,
                     .heartbeat_ticks = 2,
                     .messages_in_flight_max = kMessagesInFlight,
                     .cache_bytes = kCacheBytes};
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

  // This node, as a member of any group. One that has lost its directory is another.
  MemberId self() const { return raft_log_->id(); }

  struct Group {
    GroupId id = 0;
    // That it began with: the same on all. One without this member gives it a copy first.
    RaftMembers members;
    // The nodes that are to keep it.
    std::vector<std::string> keepers{};
  };
  // Each group once; the first ones before anything that follows. `done` in the next turn.
  void Start(const std::vector<Group>& groups, std::function<void(const Status&)> done);

  // Takes what has come, and does what follows from it.
  void Turn();
  // Time for the next one, if nothing comes before.
  Instant next_turn() const { return std::min(next_tick_, commit_notices_due_); }
  void End();

  // None: it has not started.
  ReplicaStore* Find(GroupId group) const;
  std::vector<GroupId> groups() const;
  // History from this node's copy of the group; `done` gets none if it is not there. False: it has
  // no copy.
  bool ReadCopy(GroupId group, const core::ReadRequest& request,
                std::function<void(std::optional<core::ReadAnswer>)> done);
  // From another member.
  void Receive(GroupId group, MemberId from, std::string message);
  // Other nodes are to keep the groups from now on. They get copies, and what others had goes when
  // all of them are members; but not before `agreed`: nodes may know of different changes.
  void SetKeepers(std::map<GroupId, std::vector<std::string>> keepers, bool agreed);
  // Deletes this node's copy if the view does not list this node. A node that has the entry `as_of`
  // ignores the view: the group may have added it again, and may count on what it has stored.
  void DropIfRemoved(GroupId group, LeaderView view);
  // No other node leads what this one does. False after it stood still, until Owner::OnSure.
  bool sure() const { return threads_.clock.Now() < sure_until_.load(); }
  // Asks a majority whether this node still leads the group. `done` in a turn, or at once after
  // End.
  void ConfirmLeadership(GroupId group, const ReadRounds::Done& done);
  // What this node has of a group, for one that has lost too many of its members.
  struct Remains {
    GroupId group = 0;
    // Of the last entry that it has: who has the greatest term, and of these the greatest index,
    // has all that the others have.
    Term term = 0;
    LogIndex last = 0;
    // 0: it knows of none. Itself also while its copy is about to change.
    MemberId leader = 0;
    RaftMembers members{};
    // The others have recovered the group without this copy, which has no vote.
    bool replaced = false;
  };
  // `done` in the next turn.
  void InspectCopies(std::function<void(std::vector<Remains>)> done);
  // The group goes on with what this node has, which is its only member from now on, as `node`.
  // Others join it with a new copy, also those that were members before. UNAVAILABLE: not now, for
  // the group has a leader, or its copy here is about to change. `done` in a turn.
  void Recover(GroupId group, const std::string& node, std::function<void(const Status&)> done);

  // Another member shall lead, if this one does: as soon as it has all that this one has.
  void HandOver(GroupId group, MemberId to);

  // The disk has no room for what is published, as of the last tick. Until there is very little
  // left, it still takes part.
  bool full() const { return full_; }
  // Counts what this node has done as a leader since its start, and the topics that it leads now.
  // So each message and topic counts once in a cluster.
  store::StoreStats stats() const;

  // What is here is older than what it has promised to others; some groups go on without it.
  bool outdated() const { return outdated_; }
  // Another node says so.
  void Outdate();
  // See StoredRaftLog.
  uint64_t mark() const { return raft_log_->mark(); }
  uint64_t began() const { return raft_log_->began(); }
  // The nodes that are there, and as which member each of them is. Where one is missing that leads,
  // the others need not wait until they miss its messages.
  void Meet(std::map<std::string, MemberId> nodes);

  // A note that is kept beside what the members have promised. Before Start.
  std::string Note(std::string_view name) { return raft_log_->Note(name); }
  void SetNote(std::string_view name, std::string_view value) { raft_log_->SetNote(name, value); }
  // The same at any time: soon, and before groups that start from now on.
  void KeepNote(std::string name, std::string value) {
    Post([this, name = std::move(name), value = std::move(value)] { SetNote(name, value); });
  }

 private:
  // What a log has planned, and its group is to agree on.
  struct Proposal {
    uint64_t token = 0;
    std::string entry;
    bool under_way = false;
  };
  enum class CopyState : uint8_t {
    kActive,
    // Its member waits while threads.leads deletes the copy, or replaces it by another member's or
    // a recovered one.
    kPaused,
  };
  struct Copy {
    std::unique_ptr<ReplicaStore> store{};
    // That the group began with.
    RaftMembers first{};
    // That are to keep it.
    std::vector<std::string> keepers{};
    CopyState state = CopyState::kActive;
    // This node has begun to delete its copy once. After that it needs a new copy to be a member.
    bool dropped = false;
    // The others have recovered the group without this copy, which stays until theirs has come.
    bool superseded = false;
    // The term in which this node leads, and has applied all earlier entries.
    Term caught_up = 0;
    // The term in which this node leads and may append; 0: none.
    Term led_term = 0;
    std::optional<Proposal> proposal{};
    ReadRounds reads{};
    // Its log has planned only refusals that depend on its values, and waits among `reads`.
    bool refuses = false;
    // See Owner::OnLeading.
    bool unheard = false;
    // The token of the barrier that confirms that this node still leads; 0: it is sure.
    uint64_t doubt = 0;
    // Since the log was last compacted, and through which entry.
    uint64_t bytes = 0;
    LogIndex forgotten = 0;
    // Ticks until which another node gets a copy from here, and until the members may change again.
    uint64_t leaving_until = 0;
    uint64_t change_after = 0;
    // What Owner::OnMembers got last in this term.
    std::optional<LeaderView> reported{};
    // A member that has this entry knows the current members; 0: it is not applied yet.
    LogIndex barrier = 0;
    uint64_t barrier_after = 0;
  };

  // In the next turn.
  void Post(std::function<void()> task);

  // Nothing of it is missing.
  Status Check(GroupId group, const ReplicaStore& store);
  void Add(const Group& group, std::unique_ptr<ReplicaStore> store);
  // Messages, tasks and ticks since the last turn.
  void TakeInput();
  // The disk has no room for what others send: this node is as good as away, until it has.
  bool IsFull();
  void Propose();
  // A later leader may have changed the values that conditions have failed on.
  void AwaitConfirmedRefusals(Copy& copy);
  void SendDueCommitNotices();
  void Tick();
  // After this node has stood still.
  void DoubtLeadership();
  void SetOutdated(GroupId group, std::string_view why);
  // After each turn: follows the roles that raft has given.
  void ReconcileLeadership();
  void BecomeLeader(GroupId group, Copy& copy);
  void StepDown(GroupId group, Copy& copy);
  void CompactLog(GroupId group, Copy& copy);
  // The group began with this node, which has not deleted its copy since.
  bool IsFirst(const Copy& copy) const;
  // As of what this member has applied, by the names that nodes have now. None: it has to be given
  // a copy first.
  RaftMembers MembersOf(const Copy& copy) const;
  void OnMemberGone(MemberId gone);
  void CampaignForOrphans();
  // One step towards the members that the nodes are now.
  void ReconcileMembers(GroupId group, Copy& copy);
  void ProposeChange(GroupId group, Copy& copy, MemberChange change, MemberId member,
                     const RaftMembers& members);
  LogIndex StoredBy(GroupId group, MemberId member) const;
  bool HasNearlyAll(GroupId group, MemberId member) const;
  // A member has the entry that changes them before it knows that the change holds. If the leader
  // goes then, the rest may lack a vote for the next one. So another entry follows it.
  void ProposeBarrier(GroupId group, Copy& copy);
  // Of the nodes that are to keep it.
  std::vector<std::string> Lacking(GroupId group, const Copy& copy) const;
  void ReportView(GroupId group, Copy& copy);
  // The next copy that a group lacks, if none is on its way.
  void WantCopy();
  // It begins again, with nothing; and in no earlier term than this one.
  void ForgetLog(GroupId group, Term term = 0);
  // The others have recovered the group, and are at this term.
  void Supersede(GroupId group, Copy& copy, Term term);
  // Its copy and what its log has besides, on threads.leads.
  void RecoverCopy(GroupId group, const RaftMember& alone,
                   const std::function<void(const Status&)>& done);
  // Of one that has come.
  void TakeCopy(GroupId group, MemberId from);
  // Of both owners.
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
  void OnCopy(GroupId group, MemberId from, bool whole) override;
  uint64_t copy_rate() const override { return options_.owner.copy_rate(); }

  store::DiskCounters counters_;
  const Options options_;
  const store::GroupThreads& threads_;
  std::unique_ptr<StoredRaftLog> raft_log_;
  // Of the turns.
  std::map<GroupId, Copy> copies_;
  mutable Mutex stores_mutex_;
  // Those of copies_.
  std::map<GroupId, ReplicaStore*> stores_ BELFRY_GUARDED_BY(stores_mutex_);
  std::unique_ptr<Replicas> replicas_;

  Mutex mutex_;
  std::vector<std::pair<GroupId, std::string>> messages_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::pair<GroupId, ReadRounds::Done>> reads_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::function<void()>> tasks_ BELFRY_GUARDED_BY(mutex_);
  std::set<GroupId> leaving_ BELFRY_GUARDED_BY(mutex_);
  bool ended_ BELFRY_GUARDED_BY(mutex_) = false;

  std::atomic<Instant> sure_until_{Instant()};
  std::atomic<bool> outdated_{false};
  std::atomic<bool> full_{false};

  // Of the turns.
  store::SpaceWatch space_;
  Instant next_tick_{};
  Instant commit_notices_due_ = Instant::max();
  uint64_t ticks_ = 0;
  bool keepers_agreed_ = false;
  // Whose leader is gone. From the next tick on, when all have noticed, the others take turns in
  // wanting to lead until one does: who has all messages, and no rival, wins.
  struct Orphan {
    MemberId gone = 0;
    uint64_t since = 0;
  };
  std::map<GroupId, Orphan> orphans_;
  // Of one of the groups.
  bool gets_copy_ = false;
  uint64_t copy_after_ = 0;
  std::map<std::string, MemberId> nodes_;
  CopyExchange exchange_;
};

}  // namespace belfry::replicas
