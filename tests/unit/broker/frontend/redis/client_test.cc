// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/client.h"

#include <gtest/gtest.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <string>

#include "tests/support/api_context.h"
#include "tests/support/hand_driven_connection.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::frontend::redis {
namespace {

class RedisClient : public testing::Test,
                    protected test::HandDrivenConnection,
                    private reactor::TurnEnd {
 protected:
  RedisClient() {
    reactor().AddProducer(this);
    Start();
  }
  ~RedisClient() override {
    Close();
    reactor().RemoveProducer(this);
    close(client());
  }

  int Unread() const {
    int bytes = 0;
    ioctl(client(), FIONREAD, &bytes);
    return bytes;
  }
  void ReadAll() {
    std::string bytes(1 << 20, '\0');
    while (read(client(), bytes.data(), bytes.size()) > 0) {
    }
  }

  test::HandDrivenNode node_;
  test::ApiContext api_{node_};
  RedisContext context_{api_.context};
  ReactorPart part_;
  const Client::Host host_{node_.broker(), context_, part_, read_buffer()};
  // When the broker has its turn, which sends messages on their way.
  int unread_before_broker_ = 0;

 private:
  void OnTurnEnd() override { unread_before_broker_ = Unread(); }
  std::unique_ptr<stream::Talk> Open(stream::Connection& connection) override {
    return std::make_unique<Client>(host_, connection);
  }
};

TEST_F(RedisClient, NoAnswerLeavesBeforeTheMessagesOfItsTurn) {
  constexpr auto kPatience = std::chrono::seconds(10);
  // More than the socket takes, so that the rest waits until there is room.
  const std::string word(32 << 10, 'x');
  const std::string echo = "*2\r\n$4\r\nECHO\r\n$32768\r\n" + word + "\r\n";
  for (int i = 0; i < 32; ++i) {
    ASSERT_EQ(write(client(), echo.data(), echo.size()), static_cast<ssize_t>(echo.size()));
    while (part_.commands.value() <= static_cast<uint64_t>(i)) Turn(kPatience);
  }
  ReadAll();
  Turn(kPatience);
  EXPECT_EQ(unread_before_broker_, 0);
  EXPECT_GT(Unread(), 0);
}

}  // namespace
}  // namespace belfry::frontend::redis
