// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_greeting.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/chain_text.h"

namespace belfry::frontend::redis {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string Info(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}
const std::string kRedisInfo =
    Info("# Server\r\nredis_version:7.0.15\r\nredis_mode:standalone\r\n");

class Greeting : public testing::Test {
 protected:
  Greeting() {
    options_.address = "127.0.0.1:6400";
    options_.node_id = "a";
    options_.cluster_id = "town";
  }
  // Why the upstream is refused that answers so; "welcome": it is not.
  std::string Judge(const std::string& answers, const UpstreamState& state = {}) {
    using Outcome = UpstreamGreeting::Outcome;
    UpstreamGreeting greeting(options_, state);
    said_ = test::TakeText(greeting.text());
    Outcome outcome = Outcome::kMore;
    for (size_t i = 0; i < answers.size() && outcome == Outcome::kMore; ++i) {
      outcome = greeting.Take(std::string_view(answers).substr(i, 1));
    }
    if (outcome == Outcome::kMore) return "more";
    return outcome == Outcome::kWelcome ? "welcome" : greeting.why();
  }

  UpstreamServer::Options options_;
  std::string said_;
};

TEST_F(Greeting, AsksWhoIsThereAndNoMoreThanItMust) {
  EXPECT_EQ(Judge(kRedisInfo), "welcome");
  EXPECT_EQ(said_, "*2\r\n$4\r\nINFO\r\n$6\r\nserver\r\n");
}

TEST_F(Greeting, BringsTheConnectionIntoTheStateOfTheClient) {
  options_.user = "belfry";
  options_.password = [] { return std::string("secret"); };
  EXPECT_EQ(Judge("+OK\r\n%1\r\n+proto\r\n:3\r\n+OK\r\n+OK\r\n" + kRedisInfo,
                  {.resp = Resp::k3, .database = 2, .name = "me"}),
            "welcome");
  EXPECT_THAT(said_, testing::StartsWith("*3\r\n$4\r\nAUTH\r\n$6\r\nbelfry\r\n$6\r\nsecret\r\n"));
  EXPECT_THAT(said_, HasSubstr("$5\r\nHELLO\r\n$1\r\n3\r\n"));
  EXPECT_THAT(said_, HasSubstr("$7\r\nSETNAME\r\n$2\r\nme\r\n"));
  EXPECT_THAT(said_, HasSubstr("$6\r\nSELECT\r\n$1\r\n2\r\n"));
}

TEST_F(Greeting, ABelfryIsNoUpstream) {
  EXPECT_THAT(Judge(Info("belfry_version:1\r\nbelfry_node:a\r\nbelfry_cluster:town\r\n")),
              HasSubstr("this node itself"));
  EXPECT_THAT(Judge(Info("belfry_version:1\r\nbelfry_node:b\r\nbelfry_cluster:town\r\n")),
              HasSubstr("b, another node of this cluster"));
  EXPECT_THAT(Judge(Info("belfry_version:1\r\nbelfry_node:a\r\nbelfry_cluster:port\r\n")),
              HasSubstr("a node of the Belfry cluster port"));
}

TEST_F(Greeting, SaysWhatIsWrongWithTheOtherSide) {
  EXPECT_THAT(Judge("HTTP/1.1 400 Bad Request\r\n"),
              HasSubstr("it is not a Redis server: it answers \"H"));
  EXPECT_THAT(Judge(Info("redis_mode:sentinel\r\n")), HasSubstr("Sentinel"));
  EXPECT_THAT(Judge("-NOAUTH Authentication required.\r\n"),
              HasSubstr("set redis.upstream_password_file"));
  options_.password = [] { return std::string("wrong"); };
  EXPECT_THAT(Judge("-WRONGPASS invalid\r\n"), HasSubstr("(WRONGPASS)"));
  // A server that does not know AUTH repeats what it was sent.
  EXPECT_THAT(Judge("-ERR unknown command 'AUTH', with args beginning with: 'hunter2'\r\n"),
              Not(HasSubstr("hunter2")));
  EXPECT_THAT(Judge("-ERR max number of clients reached\r\n"), HasSubstr("maxclients"));
}

TEST_F(Greeting, ABusyRedisIsARedisButDoesNotChangeDatabases) {
  const std::string busy = "-BUSY Redis is busy running a script.\r\n";
  EXPECT_EQ(Judge(busy), "welcome");
  EXPECT_EQ(Judge(busy + busy, {.name = "me"}), "welcome");
  EXPECT_THAT(Judge(busy + busy, {.database = 2}), HasSubstr("SCRIPT KILL"));
}

TEST_F(Greeting, AUserWhoMayNotAskIsAtARedisAllTheSame) {
  EXPECT_EQ(Judge("-NOPERM this user has no permissions to run the 'info' command\r\n"), "welcome");
}

}  // namespace
}  // namespace belfry::frontend::redis
