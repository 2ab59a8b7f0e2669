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
