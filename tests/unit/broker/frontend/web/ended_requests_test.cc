// SPDX-License-Identifier: Apache-2.0
//
// HTTP/1.1 requests that end early: by an eviction, or because the client has gone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"
#include "tests/support/web_connection.h"

namespace belfry::frontend::web {
namespace {

class EndedRequestsTest : public testing::Test {
 protected:
  void Send(const std::string& bytes) {
    ASSERT_EQ(write(connection_.client(), bytes.data(), bytes.size()), std::ssize(bytes));
    connection_.Turn();
  }

  test::ReplayNode node_;
  test::WebConnection connection_{node_.node()};
};

TEST_F(EndedRequestsTest, AnEvictedUploadLearnsWhy) {
  Send("POST /publish?topic=a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 20000\r\n\r\n" +
       std::string(10'000, 'x'));
  connection_.Evict();
  connection_.Turn();
  std::string answer(1000, '\0');
  answer.resize(std::max<ssize_t>(read(connection_.client(), answer.data(), answer.size()), 0));
  close(connection_.client());
  EXPECT_THAT(answer, testing::StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(answer, testing::HasSubstr("NODE_MEMORY"));
}

TEST_F(EndedRequestsTest, ARequestCountsWhileItWaitsAndAStreamForgetsIt) {
  Send("GET /fetch?topic=log.a HTTP/1.1\r\nhost: localhost\r\na: " + std::string(20'000, 'v') +
       "\r\ncontent-length: 30000\r\n\r\n");
  node_.broker().Publish(test::Message("log.a", "x"), core::Publisher::Trusted());
  node_.broker().SendAppends(0, "");
  node_.Settle();
  Send(std::string(30'000, 'x'));
  EXPECT_THAT(connection_.held_bytes(), testing::AllOf(testing::Gt(20'000U), testing::Lt(30'000U)));
  node_.Settle();
  connection_.Turn();

  Send("GET /subscribe?topic=a HTTP/1.1\r\nhost: localhost\r\na: " + std::string(20'000, 'v') +
       "\r\n\r\n");
  for (int turn = 0; turn < 3; ++turn) {
    node_.Settle();
    connection_.Turn();
  }
  ASSERT_EQ(node_.broker().counters().sessions.value(), 1U);
  EXPECT_LT(connection_.held_bytes(), 1'000U);
  close(connection_.client());
}

TEST_F(EndedRequestsTest, AFetchThatIsEvictedWithinAPayloadDoesNotLookComplete) {
  node_.broker().Publish(test::Message("log.a", std::string(900'000, '\1')),
                         core::Publisher::Trusted());
  node_.broker().SendAppends(0, "");
  node_.Settle();
  Send("GET /fetch?topic=log.a HTTP/1.1\r\nhost: localhost\r\n\r\n");
  node_.Settle();
  connection_.Turn();
  EXPECT_THAT(connection_.held_bytes(),
              testing::AllOf(testing::Gt(500'000U), testing::Lt(1'500'000U)));
  connection_.Evict();
  std::string answer;
  std::string part(1 << 20, '\0');
  for (int turn = 0; turn < 100; ++turn) {
    connection_.Turn();
    answer.append(part, 0, std::max<ssize_t>(read(connection_.client(), part.data(), 1 << 20), 0));
  }
  close(connection_.client());
  EXPECT_THAT(answer, testing::StartsWith("HTTP/1.1 200 "));
  EXPECT_FALSE(answer.ends_with("0\r\n\r\n"));
}

TEST_F(EndedRequestsTest, AnAbandonedFetchStopsReading) {
  const std::string payload(100'000, 'x');
  for (int i = 0; i < 200; ++i) {
    node_.broker().Publish(test::Message("log.a", payload), core::Publisher::Trusted());
    node_.broker().SendAppends(0, "");
    node_.Settle();
  }
  Send("GET /fetch?topic=log.a&from=earliest&limit=200 HTTP/1.1\r\nhost: localhost\r\n\r\n");
  size_t reads = 0;
  for (int turn = 0; turn < 300; ++turn) {
    if (turn == 3) close(connection_.client());
    if (node_.reads.RunOne()) ++reads;
    node_.node().Turn(0);
    connection_.Turn();
  }
  EXPECT_GT(reads, 0U);
  EXPECT_LT(reads, 10U);
}

}  // namespace
}  // namespace belfry::frontend::web
