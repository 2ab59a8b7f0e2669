// SPDX-License-Identifier: Apache-2.0
//
// Tests connections without a call. gRPC's round_robin clients keep such a connection to each
// address.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>

#include "tests/unit/net/rpc/move_by_hand.h"

namespace belfry::test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The tests use only the first reactor, and move no connection.
class IdleConnection : public MoveByHand {
 protected:
  IdleConnection() {
    limits_.idle_connections = true;
    limits_.first_request_timeout = milliseconds(50);
    limits_.keepalive_interval = milliseconds(20);
    limits_.keepalive_timeout = milliseconds(20);
  }

  // Runs the server and advances the clock, but not the client, until a connection is closed.
  bool UntilClosed() {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (closed_.empty() && std::chrono::steady_clock::now() < end) {
      Turn(0);
      time_.Advance(milliseconds(1));
    }
    return !closed_.empty();
  }
};

TEST_F(IdleConnection, StaysAsLongAsItsClientAnswersPings) {
  // Ten pings take 200 ms, far longer than first_request_timeout.
  ASSERT_TRUE(Until([&] { return client_->pings_received() >= 10; }));
  EXPECT_THAT(closed_, IsEmpty());
  OpenHere();
  EXPECT_TRUE(UntilClosed()) << "nobody reads its socket any more";
  EXPECT_EQ(counters_.timeouts, 1u);
}

TEST_F(IdleConnection, IsClosedIfItsClientNeverSpoke) {
  std::array<int, 2> ends;
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  hosts_[0]->AssignOne();
  hosts_[0]->Adopt(ends[0], "10.0.0.8:1234");
  ASSERT_TRUE(Until([&] { return !closed_.empty(); }));
  EXPECT_THAT(closed_, ElementsAre("10.0.0.8:1234"));
  close(ends[1]);
}

}  // namespace
}  // namespace belfry::test
