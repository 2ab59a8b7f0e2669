// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/former_leaders.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/contract/log_harness.h"

namespace belfry::replicas {
namespace {

using testing::ElementsAre;
using testing::Field;

class FormerLeadersTest : public testing::Test {
 protected:
  void Observe(uint32_t shard, uint64_t term, uint64_t memory_store) {
    peer::v1::Service service;
    service.set_memory_store(memory_store);
    peer::v1::LedGroup& led = *service.add_leads();
    led.set_group(shard);
    led.set_term(term);
    leaders_.Observe(service);
  }
  void Lead(uint32_t shard, uint64_t term) { leaders_.OnLeading(shard, term, memory_.log()); }

  store::LogHarness memory_{store::LogKinds().front()};
  FormerLeaders leaders_;
};

TEST_F(FormerLeadersTest, TheFirstLeaderAndItsReelectionTakeNothingOver) {
  Lead(1, 1);
  Lead(1, 2);
  EXPECT_THAT(leaders_.takeovers(), testing::IsEmpty());
}

TEST_F(FormerLeadersTest, ATakeoverIsLaterThanEveryCheckpoint) {
  const core::StorePosition checkpoint = memory_.log().committed();
  Observe(1, 1, 77);
  Lead(1, 2);
  ASSERT_THAT(leaders_.takeovers(), ElementsAre(Field(&core::Takeover::from, 77U)));
  EXPECT_EQ(leaders_.takeovers().front().store, checkpoint.store);
  EXPECT_GT(leaders_.takeovers().front().commit, checkpoint.sequence);
}

TEST_F(FormerLeadersTest, ATermThatWasMissedHasAnUnknownLeader) {
  Observe(1, 1, 77);
  Lead(1, 3);
  EXPECT_THAT(leaders_.takeovers(), ElementsAre(Field(&core::Takeover::from, 0U)));
}

TEST_F(FormerLeadersTest, OldTakeoversAreSummedUpAndNotDropped) {
  for (uint64_t term = 1; term < 200; term += 2) {
    Observe(1, term, 1000 + term);
    Lead(1, term + 1);
  }
  EXPECT_LT(leaders_.takeovers().size(), 50U);
  EXPECT_EQ(leaders_.takeovers().front().from, 0U);
}

}  // namespace
}  // namespace belfry::replicas
