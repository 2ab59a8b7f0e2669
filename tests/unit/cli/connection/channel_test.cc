// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/channel.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "tests/support/raw_listener.h"
#include "tests/unit/net/rpc/running_server.h"

namespace belfry::cli {
namespace {

class ChannelTest : public testing::Test {
 protected:
  ChannelTest() {
    server_.Start();
    reactor_.Start();
    channel_.emplace(reactor_,
                     rpc::ClientOptions{.address = fmt::format("127.0.0.1:{}", server_.port())});
  }
  ~ChannelTest() override {
    channel_.reset();
    reactor_.Stop();
  }

  // The server has no methods, so a call that reaches it ends with UNIMPLEMENTED.
  Status Call() {
    return channel_->Call("/test.Echo/None", {}, "", std::chrono::minutes(1),
                          [](std::string_view) { return true; });
  }

  test::RunningServer server_;
  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  std::optional<Channel> channel_;
};

TEST_F(ChannelTest, ACallThatRacesWithAGoawayReconnects) {
  for (int round = 0; round < 1000; ++round) {
    const Status status = Call();
    ASSERT_EQ(status.code(), StatusCode::kUnimplemented) << MessageOf(status);
    server_.server().RetireConnections();
    server_.On(0, [] {});
  }
}

TEST_F(ChannelTest, ACallWhoseNewConnectionIsRetiredAtOnceReconnects) {
  // SETTINGS, and a GOAWAY that accepts no stream.
  using namespace std::string_literals;
  const test::RawListener retiring(
      {.bytes = "\0\0\0\4\0\0\0\0\0\0\0\x08\7\0\0\0\0\0"s + std::string(8, '\0')});
  channel_.emplace(reactor_,
                   rpc::ClientOptions{.address = fmt::format("127.0.0.1:{}", retiring.port())});
  EXPECT_EQ(Call().code(), StatusCode::kUnavailable);
  EXPECT_EQ(retiring.accepted(), 3U);
}

TEST_F(ChannelTest, ACallThatAGoawayOvertakesIsSentAgain) {
  for (int round = 0; round < 1000; ++round) {
    server_.server().RetireConnections();
    const Status status = Call();
    ASSERT_EQ(status.code(), StatusCode::kUnimplemented) << MessageOf(status);
  }
}

TEST_F(ChannelTest, ACancelledChannelFailsLaterCalls) {
  EXPECT_EQ(Call().code(), StatusCode::kUnimplemented);
  channel_->Cancel();
  EXPECT_EQ(Call().code(), StatusCode::kCancelled);
}

}  // namespace
}  // namespace belfry::cli
