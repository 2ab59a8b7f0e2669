// SPDX-License-Identifier: Apache-2.0
//
// That members agree whatever fails, and that it would be found if they did not. The simulation is
// tests/sim/agreement.h.
#include "broker/replicas/raft/multi_raft.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/replicas/disk/stored_raft_log.h"
#include "tests/sim/agreement.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using sim::AgreementFlaw;
using sim::AgreementResult;
using sim::RunAgreement;

TEST(MultiRaft, OneMemberAgreesWithItself) {
  const AgreementResult alone = RunAgreement(1, 1, /*steps=*/0);
  EXPECT_EQ(alone.problem, "");
  EXPECT_EQ(alone.accepted, 2u);
}

TEST(MultiRaft, NeedNotMissALeaderThatIsGone) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    EXPECT_TRUE(sim::SucceedsAtOnce(sim::AgreementNodes(seed), seed)) << "seed " << seed;
  }
}

TEST(MultiRaft, AgreeWhateverFails) {
  const bool long_run = std::getenv("BELFRY_LONG") != nullptr;
  size_t accepted = 0;
  size_t copies = 0;
  for (uint64_t seed = 1; seed <= (long_run ? 10'000 : 60); ++seed) {
    const AgreementResult result = RunAgreement(sim::AgreementNodes(seed), seed);
    ASSERT_EQ(result.problem, "") << "seed " << seed;
    accepted += result.accepted;
    copies += result.copies;
  }
  EXPECT_GT(accepted, 1'000u);
  EXPECT_GT(copies, 10u);
}

// Member 1 leads. Members 1 and 3 have five entries, and the others were away meanwhile.
class ReplicasThatForget : public testing::Test {
 protected:
  static constexpr GroupId kGroup = 7;
  static constexpr MemberId kLearner = 4;

  struct Node final : MultiRaft::Owner {
    Node(ReplicasThatForget& test, MemberId id)
        : test(test),
          log(*StoredRaftLog::Open(
              test.folder_.path() + "/" + std::to_string(id), [id] { return id; },
              /*segment_bytes=*/1 << 20, test.log_)),
          replicas(**RaftLibrary::Load(), *log, *this, {.cache_bytes = 1}) {
      replicas.Open(kGroup, id, {.voters = {1, 2, 3}, .learners = {kLearner}}, {});
    }
    void Send(GroupId, MemberId to, std::string_view message) override {
      if (on_send) on_send(to, message);
      if (!test.away_.contains(to)) test.messages_.emplace_back(to, message);
    }
    void Apply(GroupId, std::span<const LogEntry> entries) override {
      if (on_apply) on_apply();
      if (forgets_what_it_applies) replicas.Forget(kGroup, entries.back().index);
    }
    void OnDropped(GroupId, uint64_t token) override { on_dropped(token); }

    ReplicasThatForget& test;
    std::unique_ptr<StoredRaftLog> log;
    MultiRaft replicas;
    bool forgets_what_it_applies = false;
    std::function<void(MemberId to, std::string_view message)> on_send;
    std::function<void()> on_apply;
    std::function<void(uint64_t token)> on_dropped = [](uint64_t token) {
      ADD_FAILURE() << "proposal " << token << " was dropped";
    };
  };

  ReplicasThatForget() {
    for (const MemberId id : {1, 2, 3, 4}) nodes_.try_emplace(id, *this, id);
    At(1).ExpireElectionTimer(kGroup, /*run=*/true);
    Turn(1);
    for (uint64_t token = 1; token <= 4; ++token) At(1).Propose(kGroup, "entry", token);
    Turn(1);
  }
  MultiRaft& At(MemberId member) { return nodes_.at(member).replicas; }
  // Gives the oldest message to its receiver, whose turn is still to come.
  MemberId StepNext() {
    const auto [to, message] = messages_.front();
    messages_.pop_front();
    At(to).Step(kGroup, message);
    return to;
  }
  // With all that follows from it.
  void Turn(MemberId member) {
    At(member).Turn();
    while (!messages_.empty()) At(StepNext()).Turn();
  }

  test::TempFolder folder_;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  std::set<MemberId> away_ = {2, kLearner};
  std::deque<std::pair<MemberId, std::string>> messages_;
  std::map<MemberId, Node> nodes_;
};

TEST_F(ReplicasThatForget, AnEarlierInputStillReadsTheEntries) {
  away_ = {2, 3};
  At(1).Tick();
  At(1).Turn();
  At(StepNext()).Turn();
  // The learner's answer to a heartbeat, to which the leader replies with entries.
  ASSERT_EQ(StepNext(), 1u);
  At(1).Forget(kGroup, 5);
  Turn(1);
  ASSERT_EQ(At(1).state(kGroup).role, Role::kLeader) << At(1).why_broken(kGroup);
  EXPECT_EQ(nodes_.at(1).log->Load(kGroup).runs.front().first, 5u);
}

TEST_F(ReplicasThatForget, EntriesThatCameInTheSameTurnAreForgottenByTheCoreToo) {
  nodes_.at(2).forgets_what_it_applies = true;
  away_ = {kLearner};
  At(1).Tick();
  Turn(1);
  nodes_.at(2).forgets_what_it_applies = false;
  At(1).Lead(kGroup, 2);
  Turn(1);
  ASSERT_EQ(At(2).state(kGroup).role, Role::kLeader);

  away_.clear();
  At(2).Tick();
  Turn(2);
  ASSERT_EQ(At(2).state(kGroup).role, Role::kLeader) << At(2).why_broken(kGroup);
  EXPECT_EQ(At(kLearner).state(kGroup).lacks, 2u);
}

// A node gets one copy at a time, so a request that stays would keep its other groups waiting.
TEST_F(ReplicasThatForget, AMemberWantsACopyOnlyWhileALeaderOffersOne) {
  const auto tick = [this] {
    for (const MemberId member : {MemberId{1}, kLearner}) {
      At(member).Tick();
      Turn(member);
    }
  };
  At(1).Forget(kGroup, 5);
  away_ = {2};
  for (int i = 0; i < 100; ++i) {
    tick();
    ASSERT_EQ(At(kLearner).state(kGroup).lacks, 1u) << "after tick " << i;
  }
  // As when the group has removed the member.
  away_ = {2, kLearner};
  for (int i = 0; i < 100; ++i) tick();
  EXPECT_EQ(At(kLearner).state(kGroup).lacks, 0u);
}

TEST_F(ReplicasThatForget, AMemberThatMissesEntriesSaysWhy) {
  nodes_.at(1).log->Forget(kGroup, 5);
  away_.clear();
  At(1).Tick();
  Turn(1);
  ASSERT_EQ(At(1).state(kGroup).role, Role::kBroken);
  EXPECT_THAT(std::string(At(1).why_broken(kGroup)), testing::HasSubstr("unavailable"));
}

// The decisions of ADR 0012 that no other test covers.
class RaftWrapper : public ReplicasThatForget {};

TEST_F(RaftWrapper, AFollowerAppliesWhatIsCommittedBeforeItTakesOver) {
  At(1).Propose(kGroup, "entry", 5);
  Turn(1);
  At(1).SendCommitNotices();
  At(1).Lead(kGroup, 3);
  At(1).Turn();
  while (!messages_.empty()) ASSERT_EQ(StepNext(), 3u);
  std::vector<Role> roles;
  nodes_.at(3).on_apply = [&] { roles.push_back(At(3).state(kGroup).role); };
  Turn(3);
  ASSERT_FALSE(roles.empty());
  EXPECT_EQ(roles.front(), Role::kFollower);
  EXPECT_EQ(At(3).state(kGroup).role, Role::kLeader);
}

TEST_F(RaftWrapper, AFollowerForwardsNothing) {
  std::vector<uint64_t> dropped;
  nodes_.at(3).on_dropped = [&](uint64_t token) { dropped.push_back(token); };
  At(3).Propose(kGroup, "entry", 9);
  At(3).Lead(kGroup, 2);
  At(3).Confirm(kGroup, 1);
  At(3).Turn();
  EXPECT_THAT(dropped, testing::ElementsAre(9));
  EXPECT_THAT(messages_, testing::IsEmpty());
}

TEST_F(RaftWrapper, AnOfferOfAnEarlierTermIsIgnored) {
  At(1).Tick();
  Turn(1);
  for (const MemberId member : {1, 3}) {
    At(member).Forget(kGroup, 5);
    Turn(member);
  }
  std::string offer;
  nodes_.at(1).on_send = [&](MemberId to, std::string_view message) {
    if (to == kLearner) offer = message;
  };
  away_ = {2};
  At(1).Tick();
  Turn(1);
  ASSERT_EQ(At(kLearner).state(kGroup).lacks, 1u);
  nodes_.at(1).on_send = nullptr;

  At(1).Lead(kGroup, 3);
  Turn(1);
  At(3).Tick();
  Turn(3);
  ASSERT_EQ(At(kLearner).state(kGroup).lacks, 3u);
  At(kLearner).Step(kGroup, offer);
  Turn(kLearner);
  EXPECT_EQ(At(kLearner).state(kGroup).lacks, 3u);
}

TEST_F(RaftWrapper, MalformedMessagesAndThoseForAnotherMemberAreDropped) {
  At(1).Propose(kGroup, "entry", 5);
  At(1).Turn();
  ASSERT_THAT(messages_, testing::ElementsAre(testing::Pair(3, testing::_)));
  At(2).Step(kGroup, std::exchange(messages_, {}).front().second);
  At(2).Step(kGroup, "\xff\xff\xff");
  At(2).Turn();
  EXPECT_THAT(messages_, testing::IsEmpty());
  EXPECT_EQ(At(2).state(kGroup).role, Role::kFollower);
  EXPECT_EQ(At(2).state(kGroup).term, 0u);
}

TEST_F(RaftWrapper, AnAppendIsToldFromOtherMessages) {
  std::vector<bool> are_appends;
  nodes_.at(1).on_send = [&](MemberId to, std::string_view message) {
    if (to == 3) are_appends.push_back(IsAppend(message));
  };
  At(1).SendCommitNotices();
  are_appends.clear();
  At(1).Tick();
  At(1).Turn();
  At(1).Propose(kGroup, "entry", 5);
  At(1).Turn();
  EXPECT_THAT(are_appends, testing::ElementsAre(false, true));
}

TEST_F(RaftWrapper, ALeaderCountsOnlyWhatItHasStored) {
  std::vector<LogIndex> counted;
  nodes_.at(1).on_send = [&](MemberId /*to*/, std::string_view /*message*/) {
    for (const auto& [member, last] : At(1).state(kGroup).stored) {
      if (member == 1) counted.push_back(last);
    }
  };
  At(1).Propose(kGroup, "entry", 5);
  At(1).Turn();
  // The append is sent before the leader's own write.
  EXPECT_THAT(counted, testing::ElementsAre(5));
}

class ReplicasWithAFlaw : public testing::TestWithParam<AgreementFlaw> {};

TEST_P(ReplicasWithAFlaw, AreFound) {
  std::string problem;
  for (uint64_t seed = 1; seed <= 300 && problem.empty(); ++seed) {
    problem = RunAgreement(3, seed, sim::kAgreementSteps, GetParam()).problem;
  }
  EXPECT_NE(problem, "");
}

INSTANTIATE_TEST_SUITE_P(Flaws, ReplicasWithAFlaw,
                         testing::Values(AgreementFlaw::kForgetsVotes, AgreementFlaw::kForgetsTerms,
                                         AgreementFlaw::kSyncsLater, AgreementFlaw::kForgetsUnkept,
                                         AgreementFlaw::kKeepsItsNumber,
                                         AgreementFlaw::kForgetsEntries,
                                         AgreementFlaw::kAnswersAtOnce));

}  // namespace
}  // namespace belfry::replicas
