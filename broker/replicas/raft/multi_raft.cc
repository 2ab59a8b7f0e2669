// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/multi_raft.h"

#include <algorithm>
#include <utility>

#include "broker/core/node/mutant.h"
#include "common/check.h"

namespace belfry::replicas {

void MultiRaft::Open(GroupId group, MemberId self, const Members& members, RaftLog::Run applied) {
  RaftLog::Stored stored = log_.Load(group);
  if (applied.term != 0 && !stored.Has(applied.first, applied.term)) {
    if (stored.ballot.term < applied.term) stored.ballot = {.term = applied.term};
    const RaftLog::Change change = {
        .group = group, .ballot = stored.ballot, .begin = applied, .entries = {}};
    log_.Store({&change, 1}, /*sync=*/true);
    stored.runs = {applied};
    stored.last = applied.first;
  }
  const auto [member, is_new] = members_.try_emplace(group, library_, log_, group, stored, self,
                                                     members, applied.first, options_);
  BELFRY_CHECK(is_new);
  member->second.state.term = stored.ballot.term;
  Touch(member->second);
}

void MultiRaft::Reopen(GroupId group, MemberId self, const Members& members, RaftLog::Run applied) {
  std::erase_if(touched_, [group](const Member* member) { return member->group == group; });
  members_.erase(group);
  pacer_.Forget(group);
  Open(group, self, members, applied);
}

void MultiRaft::Touch(Member& member) {
  if (!std::exchange(member.touched, true)) touched_.push_back(&member);
}

MultiRaft::Member* MultiRaft::Touch(GroupId group) {
  const auto found = members_.find(group);
  if (found == members_.end() || found->second.paused) return nullptr;
  Touch(found->second);
  return &found->second;
}

void MultiRaft::Tick() {
  pacer_.Tick();
  for (auto& [group, member] : members_) {
    if (member.paused) continue;
    member.core.Tick();
    Touch(member);
  }
}

void MultiRaft::ExpireElectionTimer(GroupId group, bool run) {
  Member* const member = Touch(group);
  if (member == nullptr) return;
  // Timeouts are below 2 * election_ticks, so with `run` the timer expires whatever was drawn.
  const int ticks = run ? 2 * options_.election_ticks - 1 : options_.election_ticks;
  for (int tick = 0; tick < ticks; ++tick) member->core.Tick();
}

void MultiRaft::Step(GroupId group, std::string_view message) {
  if (Member* const member = Touch(group)) member->core.Step(message);
}

void MultiRaft::Propose(GroupId group, std::string_view data, uint64_t token) {
  Member* const member = Touch(group);
  if (member == nullptr) return owner_.OnDropped(group, token);
  member->core.Propose(data, token);
}

void MultiRaft::Lead(GroupId group, MemberId member) {
  if (Member* const own = Touch(group)) own->core.Lead(member);
}

void MultiRaft::Confirm(GroupId group, uint64_t round) {
  if (Member* const own = Touch(group)) own->core.Confirm(round);
}

void MultiRaft::Resign(GroupId group) {
  if (Member* const own = Touch(group)) own->core.Resign();
}

void MultiRaft::Propose(GroupId group, MemberChange change, MemberId member,
                        std::string_view note) {
  if (Member* const own = Touch(group)) own->core.Propose(change, member, note);
}

void MultiRaft::Pause(GroupId group) {
  Member& member = members_.at(group);
  member.paused = true;
  // Inputs that are already queued wait, too.
  member.touched = false;
  std::erase(touched_, &member);
}

void MultiRaft::Install(GroupId group, MemberId from, RaftLog::Run at, const Members& members) {
  Resume(group);
  Member& own = *Touch(group);
  own.core.Install(from, at, members);
  own.state.lacks = 0;
}

void MultiRaft::Forget(GroupId group, LogIndex through) {
  if (Member* const own = Touch(group))
    own->forget_through = std::max(own->forget_through, through);
}

void MultiRaft::Drive() {
  working_.clear();
  changes_.clear();
  sync_ = false;
  size_t bytes = 0;
  for (Member* const member : std::exchange(touched_, {})) {
    if (bytes >= options_.pass_bytes_max) {
      touched_.push_back(member);
      continue;
    }
    member->touched = false;
    const LogIndex forget_through = std::exchange(member->forget_through, 0);
    if (forget_through != 0) member->core.Forget(forget_through);
    const RaftOutput& output = member->core.Drive();
    bytes += member->core.driven_bytes();
    if (forget_through != 0) log_.Forget(member->group, forget_through);
    member->output = &output;
    member->state = {output.role,          output.ballot.term, output.leader,
                     output.ballot.commit, output.lacks,       output.stored};
    for (const uint64_t token : output.dropped) owner_.OnDropped(member->group, token);
    if (!output.more) continue;
    working_.push_back(member);
    const bool same_vote = VoteOf(output.ballot) == member->stored_vote;
    if (!output.entries.empty() || output.begin || !same_vote) {
      changes_.push_back({member->group, output.ballot, output.begin, output.entries});
    }
    sync_ = sync_ || output.sync;
    member->sent_early = same_vote;
    if (member->sent_early) SendMessages(*member, /*early=*/true);
  }
}

void MultiRaft::SendMessages(const Member& member, bool early) {
  for (const RaftOutput::Message& message : member.output->messages) {
    if (message.early() == early) Send(member.group, message);
  }
}

void MultiRaft::Send(GroupId group, const RaftOutput::Message& message) {
  using Kind = RaftOutput::Message::Kind;
  if (message.kind == Kind::kCommitNotice) {
    commit_notices_[{group, message.to}] = message.bytes;
    return;
  }
  if (message.kind == Kind::kLaggingAppendResponse ||
      message.kind == Kind::kLaggingHeartbeatResponse || message.kind == Kind::kKeepAlive) {
    return pacer_.Pace(group, message);
  }
  if (!pacer_.idle()) pacer_.Forget(group);
  // Keep the original order, so that a follower knows the commit index before it becomes leader.
  const auto notice = commit_notices_.extract({group, message.to});
  if (notice && message.kind != Kind::kAppend) owner_.Send(group, message.to, notice.mapped());
  owner_.Send(group, message.to, message.bytes);
}

void MultiRaft::SendCommitNotices() {
  for (const auto& [to, notice] : std::exchange(commit_notices_, {})) {
    owner_.Send(to.first, to.second, notice);
  }
}

void MultiRaft::Turn() {
  while (!touched_.empty()) {
    Drive();
    if (core::Mutated(core::Mutant::kSaidBeforeStored)) {
      for (const Member* const member : working_) SendMessages(*member, /*early=*/false);
    }
    if (!changes_.empty()) log_.Store(changes_, sync_);
    for (Member* const member : working_) {
      member->stored_vote = VoteOf(member->output->ballot);
      if (!member->sent_early) SendMessages(*member, /*early=*/true);
      // A follower answers first, because the leader waits. A leader applies first, so that
      // subscribers have all messages before it hands over.
      const bool is_leader = member->output->role == Role::kLeader;
      if (!is_leader) SendMessages(*member, /*early=*/false);
      if (!member->output->committed.empty()) {
        owner_.Apply(member->group, member->output->committed);
      }
      if (!member->output->confirmed.empty()) {
        owner_.OnConfirmed(member->group, member->output->confirmed.back());
      }
      if (is_leader) SendMessages(*member, /*early=*/false);
      member->core.Advance();
      Touch(*member);
    }
  }
}

}  // namespace belfry::replicas
