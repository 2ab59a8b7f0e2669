// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/delivery_timer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <numeric>
#include <vector>

#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_sink.h"

namespace belfry::core {
namespace {

using std::chrono::milliseconds;

class DeliveryTimerTest : public testing::Test {
 protected:
  DeliveryTimerTest() : node_({.reactors = 2}) {
    for (size_t i = 0; i < 2; ++i) {
      sessions_.push_back(
          std::make_unique<Session>(node_.broker(i).session_host(), sinks_[i], SessionOptions{}));
    }
  }
  void Subscribe(size_t reactor, OverflowPolicy policy = OverflowPolicy::kDropOldest) {
    sessions_[reactor]->Subscribe(1, {FilterKind::kLiteral, "t"}, policy);
    node_.Settle();
  }
  void Publish(int messages = 1) {
    for (int i = 0; i < messages; ++i)
      node_.broker(0).Publish(test::Message("t", "x"), Publisher::Trusted());
  }
  uint64_t Counted() const {
    const auto counts = node_.node.delivery_delays.counts();
    return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  }
  Duration Sum() const { return node_.node.delivery_delays.sum(); }

  test::HandDrivenNode node_;
  test::RecordingSink sinks_[2];
  std::vector<std::unique_ptr<Session>> sessions_;
};

TEST_F(DeliveryTimerTest, MeasuresTheLatencyUpToTheLastDelivery) {
  Subscribe(0);
  Subscribe(1);
  sinks_[1].set_writable(false);
  Publish();
  node_.clock.Advance(milliseconds(1));
  node_.Settle();
  node_.clock.Advance(milliseconds(6));
  EXPECT_EQ(Counted(), 0u) << "one is still to come";
  sinks_[1].set_writable(true);
  sessions_[1]->Touch();
  node_.Settle();
  EXPECT_EQ(Counted(), 1u);
  EXPECT_EQ(Sum(), milliseconds(7));
  EXPECT_EQ(node_.node.delivery_delays.counts()[6], 1u) << "up to 10 ms";
}

TEST_F(DeliveryTimerTest, MessagesOfOneParcelCountAsOneSample) {
  Subscribe(0);
  // A conflating lane splits the group into records.
  Subscribe(1, OverflowPolicy::kConflate);
  Publish(3);
  node_.clock.Advance(milliseconds(2));
  node_.Settle();
  EXPECT_EQ(Counted(), 1u);
  EXPECT_EQ(Sum(), milliseconds(2));
}

TEST_F(DeliveryTimerTest, ASampleOfTheMessagesIsTimed) {
  Publish();
  node_.Settle();
  EXPECT_EQ(Counted(), 0u) << "nobody was sent it";
  Subscribe(0);
  for (int i = 0; i < 100; ++i) {
    Publish();
    node_.Settle();
    node_.clock.Advance(milliseconds(1));
  }
  EXPECT_EQ(Counted(), 10u);
}

TEST_F(DeliveryTimerTest, MessagesOfPeersAreTimedFromTheirArrival) {
  node_.interest.JoinCluster([] {});
  Subscribe(0);
  Ref<const DeliveryTimer> timer = node_.broker(0).NextTimer();
  ASSERT_TRUE(timer);
  node_.clock.Advance(milliseconds(3));
  node_.broker(0).ReceiveFromPeer(Record::Encode(test::Message("t", "x"), {.timer = timer.get()}),
                                  node_.interest.version());
  timer = {};
  node_.Settle();
  EXPECT_EQ(Counted(), 1u);
  EXPECT_EQ(Sum(), milliseconds(3));
}

}  // namespace
}  // namespace belfry::core
