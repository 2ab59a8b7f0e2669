// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/moves/waiting_appends.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/contract/log_harness.h"

namespace belfry::replicas {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;

class WaitingAppendsTest : public testing::Test, private WaitingAppends::Catalog {
 protected:
  core::ReplayCatalog::Entry OpenWaited(std::string_view) override { return there_; }
  // Their outcomes are waited for by what this returns.
  std::vector<uint64_t> Publish(const Ref<const core::ReplayTopic>& topic, uint64_t first,
                                uint64_t count) {
    std::vector<uint64_t> waiters;
    for (uint64_t each = first; each < first + count; ++each) {
      waiters.push_back(log_.Publish(topic, "p", {{each, 1}}));
    }
    return waiters;
  }
  std::vector<std::string> Outcomes(const std::vector<uint64_t>& waiters) {
    std::vector<std::string> outcomes;
    for (const uint64_t waiter : waiters) {
      outcomes.push_back(store::TextOf(log_.listener().WaitFor(waiter)));
    }
    return outcomes;
  }

  store::LogHarness log_{store::DiskKind()};
  core::ReplayCatalog::Entry there_{.error = ErrorCode::kOwnerAway, .replay = true};
  WaitingAppends waiting_{*this, log_.listener(), log_.clock()};
};

TEST_F(WaitingAppendsTest, GoOnInTheirOrderWhenTheLogHasCome) {
  const auto waiters = Publish(waiting_.HandleOf("t"), 1, 3);
  waiting_.Retry();
  EXPECT_TRUE(waiting_.any());
  there_ = {.topic = log_.Topic("t"), .replay = true};
  waiting_.Retry();
  EXPECT_FALSE(waiting_.any());
  const auto last = Publish(there_.topic, 4, 1);
  EXPECT_THAT(Outcomes(waiters), ElementsAre("1=0", "2=1", "3=2"));
  EXPECT_THAT(Outcomes(last), ElementsAre("4=3"));
}

TEST_F(WaitingAppendsTest, OfOneProducerStayInOrderWhateverWayTheyCame) {
  const auto topic = waiting_.HandleOf("t");
  const auto newer = Publish(topic, 3, 2);
  const uint64_t other = log_.Publish(topic, "q", {{1, 1}});
  const auto older = Publish(topic, 1, 2);
  there_ = {.topic = log_.Topic("t"), .replay = true};
  waiting_.Retry();
  EXPECT_THAT(Outcomes(older), ElementsAre("1=0", "2=1"));
  EXPECT_THAT(Outcomes({other}), ElementsAre("1=2"));
  EXPECT_THAT(Outcomes(newer), ElementsAre("3=3", "4=4"));
}

TEST_F(WaitingAppendsTest, EndWhenItDoesNotCome) {
  const auto waiters = Publish(waiting_.HandleOf("t"), 1, 2);
  log_.clock().Advance(seconds(2));
  waiting_.Retry();
  EXPECT_TRUE(waiting_.any());
  log_.clock().Advance(seconds(1));
  waiting_.Retry();
  EXPECT_FALSE(waiting_.any());
  EXPECT_THAT(Outcomes(waiters), ElementsAre("1!OWNER_AWAY", "2!OWNER_AWAY"));
}

TEST_F(WaitingAppendsTest, AreNotKeptForALogThatCannotCome) {
  const auto waiters = Publish(waiting_.HandleOf("t"), 1, 1);
  there_.error = ErrorCode::kStoreOffline;
  waiting_.Retry();
  EXPECT_FALSE(waiting_.any());
  EXPECT_THAT(Outcomes(waiters), ElementsAre("1!STORE_OFFLINE"));
}

}  // namespace
}  // namespace belfry::replicas
