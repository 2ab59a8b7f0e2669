// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/read_gate.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "broker/core/session/session.h"
#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"

namespace belfry::core {
namespace {

// Several readers of one message that fills half of the gate.
class ReadGateTest : public testing::Test {
 protected:
  static constexpr size_t kLimit = 16 << 20;
  static constexpr size_t kReaders = 10;

  ReadGateTest() {
    const std::string payload(kLimit / 32, 'x');
    node_.broker().Publish(test::Message("log.a", payload), Publisher::Trusted());
    node_.broker().SendAppends(0, "");
    node_.Settle();
  }

  void Subscribe() {
    for (size_t i = 0; i < kReaders; ++i) {
      sessions_.emplace_back(node_.broker().session_host(), sinks_.emplace_back(), SessionOptions{})
          .SubscribeReplay(1, {FilterKind::kLiteral, "log.a"}, OverflowPolicy::kDropOldest,
                           {.at = ReplayStart::At::kEarliest});
    }
    node_.node().Settle();
  }
  size_t Served() const {
    size_t served = 0;
    for (const Session& session : sessions_) served += session.delivered();
    return served;
  }

  test::ReplayNode node_{{.memory_limit = kLimit}};
  std::deque<test::RecordingSink> sinks_;
  std::deque<Session> sessions_;
};

TEST_F(ReadGateTest, ReadersOfLargeMessagesTakeTurns) {
  Subscribe();
  EXPECT_EQ(node_.reads.size(), 2U);
  sessions_.pop_back();
  node_.Settle();
  EXPECT_EQ(Served(), kReaders - 1);
}

TEST_F(ReadGateTest, AThrottledGateStillServesAReaderEachSecond) {
  node_.broker().read_gate().Throttle(true);
  Subscribe();
  for (size_t second = 1; second <= 3; ++second) {
    node_.Settle();
    EXPECT_EQ(Served(), second);
    node_.broker().Tick();
  }
  node_.broker().read_gate().Throttle(false);
  node_.Settle();
  EXPECT_EQ(Served(), kReaders);
}

}  // namespace
}  // namespace belfry::core
