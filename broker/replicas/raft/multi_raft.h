// SPDX-License-Identifier: Apache-2.0
//
// Drives this node's Raft members of all shards. A turn processes all queued inputs, in the order
// below. Raft's safety depends on this order: votes and acknowledgements are sent only after they
// are stored. Only the *early* messages, a leader's entries and heartbeats, need not wait for the
// write. All shards share one write.
//
//     early messages ─▶ one write of all shards ─▶ other messages ─▶ committed entries ─▶ again
//
// A leader holds back commit notices, the messages that only announce a new commit index. In a busy
// shard the next append follows at once and carries that index, which saves each follower a turn
// and a response. A new commit index alone is not stored either: a member that restarts learns it
// from the leader.
//
// Threads: Confined to the thread that drives it. Ownership: library, log and owner outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replicas/raft/catch_up_pacer.h"
#include "broker/replicas/raft/raft_core.h"
#include "broker/replicas/raft/raft_log.h"

namespace belfry::replicas {

class MultiRaft {
 public:
  // Callbacks that run within a turn. They may queue inputs, which the same turn processes.
  class Owner {
   public:
    // Sends a message to another member of the shard. It may be lost or duplicated.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // Applies committed entries. Every member gets the same entries, in order and without gaps.
    virtual void Apply(GroupId group, std::span<const LogEntry> entries) = 0;
    // Reports that a proposal was rejected, and is certainly not in the log.
    virtual void OnDropped(GroupId group, uint64_t token) = 0;
    // Reports that a quorum has confirmed this round of Confirm and all earlier ones.
    virtual void OnConfirmed(GroupId /*group*/, uint64_t /*round*/) {}

   protected:
    ~Owner() = default;
  };

  MultiRaft(const RaftLibrary& library, RaftLog& log, Owner& owner, const RaftOptions& options)
      : library_(library),
        log_(log),
        owner_(owner),
        options_(options),
        pacer_(options.catching_up_max, std::bind_front(&Owner::Send, &owner)) {}

  // Starts this node's member of a shard. `applied` is the last entry that the owner has applied,
  // with term 0 if the term is unknown, and `members` is as in RaftCore. If the log lacks that
  // entry, the owner's state came from a snapshot or a recovery, and the log restarts after it.
  void Open(GroupId group, MemberId self, const Members& members, RaftLog::Run applied);

  struct State {
    Role role = Role::kFollower;
    Term term = 0;
    // Zero if no leader is known.
    MemberId leader = 0;
    LogIndex commit = 0;
    // RaftOutput describes `lacks` and `stored`.
    MemberId lacks = 0;
    std::vector<RaftOutput::Stored> stored{};
  };
  // Returns the member's state as of the last turn.
  const State& state(GroupId group) const { return members_.at(group).state; }
  // Returns the core's panic message. Valid only if the role is kBroken.
  std::string_view why_broken(GroupId group) const { return members_.at(group).output->why_broken; }

  // The following inputs are queued until the next turn; RaftCore describes most of them. Inputs
  // for an unknown or paused shard are ignored.
  void Tick();
  // Fast-forwards the election timer, so that this member is willing to vote for a new leader, and
  // may campaign. With `run`, it is certain to campaign. Pass `run` to only one member at a time,
  // or the vote may split.
  void ExpireElectionTimer(GroupId group, bool run);
  void Step(GroupId group, std::string_view message);
  // Proposes an entry. Owner::OnDropped gets `token` if it is rejected, and Owner::Apply gets the
  // entry if it is committed.
  void Propose(GroupId group, std::string_view data, uint64_t token);
  void Lead(GroupId group, MemberId member);
  void Resign(GroupId group);
  void Confirm(GroupId group, uint64_t round);
  void Propose(GroupId group, MemberChange change, MemberId member, std::string_view note);
  // Compacts the log up to and including `through` (RaftLog::Forget).
  void Forget(GroupId group, LogIndex through);
  // Suspends the member while the owner replaces or deletes its replica. Nothing is applied until
  // Install, Resume or Reopen.
  void Pause(GroupId group);
  void Install(GroupId group, MemberId from, RaftLog::Run at, const Members& members);
  void Resume(GroupId group) { members_.at(group).paused = false; }
  // Discards the shard's open member, with its queued inputs, and opens a new one.
  void Reopen(GroupId group, MemberId self, const Members& members, RaftLog::Run applied = {});

  // Drives the members until none has work left.
  void Turn();
  bool has_commit_notices() const { return !commit_notices_.empty(); }
  // Sends the held-back commit notices that no append has replaced.
  void SendCommitNotices();

 private:
  using Vote = std::pair<Term, MemberId>;
  static Vote VoteOf(const HardState& ballot) { return {ballot.term, ballot.vote}; }

  struct Member {
    Member(const RaftLibrary& library, RaftLog& log, GroupId id, const RaftLog::Stored& begin,
           MemberId self, const Members& members, LogIndex applied, const RaftOptions& options)
        : group(id),
          core(library, log, id, begin, self, members, applied, options),
          stored_vote(VoteOf(begin.ballot)) {}

    const GroupId group;
    RaftCore core;
    Vote stored_vote;
    State state{};
    const RaftOutput* output = nullptr;
    // The index to compact through, or 0. Compaction follows the other inputs, because they may
    // still read these entries or report them as stored.
    LogIndex forget_through = 0;
    bool sent_early = false;
    bool touched = false;
    bool paused = false;
  };

  // Schedules the shard's member for the next Drive. Returns null if it is unknown or paused.
  Member* Touch(GroupId group);
  void Touch(Member& member);
  // Drives the touched members, sends their early messages, and collects their writes in
  // `changes_`. Members beyond RaftOptions::pass_bytes_max stay touched.
  void Drive();
  void SendMessages(const Member& member, bool early);
  void Send(GroupId group, const RaftOutput::Message& message);

  const RaftLibrary& library_;
  RaftLog& log_;
  Owner& owner_;
  const RaftOptions options_;
  CatchUpPacer pacer_;
  std::map<GroupId, Member> members_;
  std::vector<Member*> touched_;
  // Held-back commit notices, by shard and follower.
  std::map<std::pair<GroupId, MemberId>, std::string> commit_notices_;
  // The members with work, and their writes, in the current pass of Turn.
  std::vector<Member*> working_;
  std::vector<RaftLog::Change> changes_;
  bool sync_ = false;
};

}  // namespace belfry::replicas
