// SPDX-License-Identifier: Apache-2.0
//
// As mutants_test.cc, for replay: each planted bug is found within a bounded number of seeds, by an
// invariant that it breaks; and without it the same seed passes.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/core/node/mutant.h"
#include "broker/core/session/session.h"
#include "tests/sim/replay_world.h"
#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"

namespace belfry::sim {
namespace {

using core::Mutant;

constexpr uint64_t kSeedsMax = 2000;

class ReplayMutants : public testing::Test {
 protected:
  void TearDown() override { core::planted_mutant = Mutant::kNone; }

  static void ExpectKilled(Mutant mutant, const std::vector<std::string>& by) {
    for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
      core::planted_mutant = mutant;
      const ReplayResult planted = RunReplaySeed(seed);
      if (!planted.violation) continue;
      const std::string name = planted.violation->substr(0, planted.violation->find(':'));
      EXPECT_TRUE(std::find(by.begin(), by.end(), name) != by.end()) << *planted.violation;
      core::planted_mutant = Mutant::kNone;
      const ReplayResult clean = RunReplaySeed(seed);
      EXPECT_FALSE(clean.violation) << "without the mutant: " << *clean.violation;
      RecordProperty("killing_seed", std::to_string(seed));
      return;
    }
    FAIL() << "it lived through " << kSeedsMax << " seeds";
  }

  // Other invariants may find the bug, too; but in some seed this one has to be the first.
  static void ExpectValuesBreak(Mutant mutant, const std::string& invariant) {
    for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
      core::planted_mutant = mutant;
      const ReplayResult planted = RunReplaySeed(seed, ReplayTraffic::kValues);
      if (!planted.violation || !planted.violation->starts_with(invariant + ":")) continue;
      core::planted_mutant = Mutant::kNone;
      EXPECT_EQ(RunReplaySeed(seed, ReplayTraffic::kValues).violation, std::nullopt);
      RecordProperty("killing_seed", std::to_string(seed));
      return;
    }
    FAIL() << invariant << " did not find it in " << kSeedsMax << " seeds";
  }
};

TEST_F(ReplayMutants, HintUnchecked) { ExpectKilled(Mutant::kHintUnchecked, {"I6", "I7", "I3"}); }
TEST_F(ReplayMutants, HintForgotten) { ExpectKilled(Mutant::kHintForgotten, {"I12", "I6"}); }
TEST_F(ReplayMutants, OldHintDelivered) { ExpectKilled(Mutant::kOldHintDelivered, {"I7", "I3"}); }
TEST_F(ReplayMutants, ReadSkipsOne) { ExpectKilled(Mutant::kReadSkipsOne, {"I6", "I8", "I9"}); }
TEST_F(ReplayMutants, AsideUnchecked) { ExpectKilled(Mutant::kAsideUnchecked, {"I6", "I7"}); }
TEST_F(ReplayMutants, ResumeSkipsOne) { ExpectKilled(Mutant::kResumeSkipsOne, {"I8"}); }
TEST_F(ReplayMutants, RetentionGapLost) { ExpectKilled(Mutant::kRetentionGapLost, {"I6", "I8"}); }
TEST_F(ReplayMutants, RetentionGapShort) {
  ExpectKilled(Mutant::kRetentionGapShort, {"I6", "I9", "I8"});
}
TEST_F(ReplayMutants, ResetUntold) { ExpectKilled(Mutant::kResetUntold, {"I10"}); }
TEST_F(ReplayMutants, AttachedForgotten) { ExpectKilled(Mutant::kAttachedForgotten, {"I8"}); }
TEST_F(ReplayMutants, ReturnKeepsCursor) {
  ExpectKilled(Mutant::kReturnKeepsCursor, {"I6", "I12", "I9"});
}
TEST_F(ReplayMutants, SelectedUnread) { ExpectKilled(Mutant::kSelectedUnread, {"I12"}); }
TEST_F(ReplayMutants, StateIsTheFirst) { ExpectKilled(Mutant::kStateIsTheFirst, {"I20"}); }
TEST_F(ReplayMutants, NowFromTheHint) { ExpectKilled(Mutant::kNowFromTheHint, {"I8", "I12"}); }
TEST_F(ReplayMutants, NewTopicFromFloor) { ExpectKilled(Mutant::kNewTopicFromFloor, {"I8"}); }
TEST_F(ReplayMutants, SlowReplayReaderLoses) {
  ExpectKilled(Mutant::kSlowReplayReaderLoses, {"I6", "I12"});
}
TEST_F(ReplayMutants, DedupByHighest) { ExpectKilled(Mutant::kDedupByHighest, {"I3", "I4"}); }
TEST_F(ReplayMutants, DedupForgotten) { ExpectKilled(Mutant::kDedupForgotten, {"I4"}); }
TEST_F(ReplayMutants, EpochReused) {
  ExpectKilled(Mutant::kEpochReused, {"I3", "I4", "I10", "I12", "I7", "I6"});
}

TEST_F(ReplayMutants, RetryAddsTwice) { ExpectValuesBreak(Mutant::kDedupForgotten, "V1"); }
TEST_F(ReplayMutants, AddsToExpired) { ExpectValuesBreak(Mutant::kAddsToExpired, "V1"); }
TEST_F(ReplayMutants, RemovalIgnored) { ExpectValuesBreak(Mutant::kRemovalIgnored, "V2"); }
TEST_F(ReplayMutants, ExpiredValueRead) { ExpectValuesBreak(Mutant::kExpiredValueRead, "V2"); }
TEST_F(ReplayMutants, OldValueReturns) { ExpectValuesBreak(Mutant::kStateIsTheFirst, "V3"); }
TEST_F(ReplayMutants, ValuesSentEarly) { ExpectValuesBreak(Mutant::kValuesSentEarly, "V4"); }
TEST_F(ReplayMutants, NoValuesAfterGap) { ExpectValuesBreak(Mutant::kNoValuesAfterGap, "V4"); }
TEST_F(ReplayMutants, BackBeforeValues) { ExpectValuesBreak(Mutant::kBackBeforeValues, "I9"); }

// A row of its own: whether an outcome comes before what it claims.
TEST_F(ReplayMutants, ToldBeforeCommit) {
  const auto told_early = [] {
    test::ReplayNode node;
    test::RecordingSink sink;
    core::Session session(node.broker().session_host(), sink, {.client_id = "publisher"});
    EXPECT_TRUE(session.TakeProducer("0123456789abcdef"));
    wire::PublishView publish = test::Message("log.a", "x");
    publish.ack = 2;
    session.Publish(publish, 1);
    session.EndPublishBatch();
    node.node().Settle();  // nothing was committed yet
    return !sink.events().empty();
  };
  EXPECT_FALSE(told_early());
  core::planted_mutant = Mutant::kToldBeforeCommit;
  EXPECT_TRUE(told_early());
}

}  // namespace
}  // namespace belfry::sim
