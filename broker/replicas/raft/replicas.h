// SPDX-License-Identifier: Apache-2.0
//
// The members that this node has in all groups, and the order of what each turn does for them. It
// is the order that keeps raft's promises: nothing is said to others before it is stored, and all
// groups share one write.
//
//     early messages ─▶ one write of all groups ─▶ other messages ─▶ committed entries ─▶ again
//
// A leader holds back messages that only announce a new commit index. In a busy group the next
// append follows at once and has that index, which saves each follower a turn and an answer. The
// commit index alone is not stored either: a member that restarts learns it from the leader.
//
// Threads: Confined to the thread that drives it. Ownership: library, log and owner outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replicas/raft/raft_core.h"
#include "broker/replicas/raft/raft_log.h"

namespace belfry::replicas {

class Replicas {
 public:
  // Called within a turn. It may give inputs, which this turn takes, too.
  class Owner {
   public:
    // To another member of the group, or to nobody: a message may be lost, or come twice.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // They are committed: every member gets the same, in this order, without holes.
    virtual void Apply(GroupId group, std::span<const LogEntry> entries) = 0;
    // This proposal was not taken, and is certainly not in the log.
    virtual void OnDropped(GroupId group, uint64_t token) = 0;
    // A majority has confirmed this round and all earlier ones (Confirm).
    virtual void OnConfirmed(GroupId /*group*/, uint64_t /*round*/) {}

   protected:
    ~Owner() = default;
  };

  Replicas(const RaftLibrary& library, RaftLog& log, Owner& owner, const RaftOptions& options)
      : library_(library), log_(log), owner_(owner), options_(options) {}

  // `members`: as RaftCore has them. `applied`: the last entry that its owner has applied already,
  // of term 0 if that is unknown. If it is not in the log, a copy of it has come and Install has
  // not: the log continues behind it.
  void Open(GroupId group, MemberId self, const Members& members, RaftLog::Run applied);

  struct State {
    Role role = Role::kFollower;
    Term term = 0;
    // 0: it knows of none.
    MemberId leader = 0;
    LogIndex commit = 0;
    // See RaftOutput.
    MemberId lacks = 0;
    std::vector<RaftOutput::Stored> stored{};
  };
  // As of the last turn.
  const State& state(GroupId group) const { return members_.at(group).state; }
  // Of a member whose role is kBroken.
  std::string_view why_broken(GroupId group) const { return members_.at(group).output->why_broken; }

  // Inputs, which wait for the next turn. Those of a group that is not here are ignored.
  void Tick();
  // As if nothing had been heard of the leader for long enough to vote for another member; with
  // `run`, to want to lead. Not two members at the same time.
  void GiveUpLeader(GroupId group, bool run);
  void Step(GroupId group, std::string_view message);
  // `token`: see Owner::OnDropped. What is in the log comes as an entry.
  void Propose(GroupId group, std::string_view data, uint64_t token);
  void Lead(GroupId group, MemberId member);
  void Resign(GroupId group);
  // See RaftCore.
  void Confirm(GroupId group, uint64_t round);
  void Propose(GroupId group, MemberChange change, MemberId member, std::string_view note);
  // The entries up to here are not needed any more (RaftLog).
  void Forget(GroupId group, LogIndex through);
  // The owner replaces what it has applied by a copy: nothing is applied until Install. See
  // RaftCore.
  void Pause(GroupId group);
  void Install(GroupId group, MemberId from, RaftLog::Run at, const Members& members);
  void Resume(GroupId group) { members_.at(group).paused = false; }
  // As Open, of a group that is open: what it had in the log and has applied is gone, but for
  // `applied`.
  void Reopen(GroupId group, MemberId self, const Members& members, RaftLog::Run applied = {});

  // Until there is nothing to do.
  void Turn();
  bool has_commit_notices() const { return !commit_notices_.empty(); }
  // Sends those that no append has replaced.
  void SendCommitNotices();

 private:
  using Vote = std::pair<Term, MemberId>;
  static Vote VoteOf(const Ballot& ballot) { return {ballot.term, ballot.vote}; }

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
    // After the other inputs: those may read these entries, or confirm that they are stored. 0:
    // none.
    LogIndex forget_through = 0;
    bool sent_early = false;
    bool touched = false;
    bool paused = false;
  };

  Member* Touch(GroupId group);
  void Touch(Member& member);
  // What was touched has outputs now, and `changes_` what they want to have stored.
  void Drive();
  void SendMessages(const Member& member, bool early);
  void Send(GroupId group, const RaftOutput::Message& message);

  const RaftLibrary& library_;
  RaftLog& log_;
  Owner& owner_;
  const RaftOptions options_;
  std::map<GroupId, Member> members_;
  std::vector<Member*> touched_;
  // Held back, by group and follower.
  std::map<std::pair<GroupId, MemberId>, std::string> commit_notices_;
  // In a turn.
  std::vector<Member*> working_;
  std::vector<RaftLog::Change> changes_;
  bool sync_ = false;
};

}  // namespace belfry::replicas
