// SPDX-License-Identifier: Apache-2.0
#include "net/http/http2_server_connection.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>

#include "broker/core/session/session.h"
#include "tests/support/http2_client.h"
#include "tests/support/recording_sink.h"
#include "tests/support/web_connection.h"

namespace belfry::frontend::web {
namespace {

std::string AnswerToPieces(std::string_view bytes) {
  test::HandDrivenNode node;
  test::WebConnection connection(node);
  for (const char byte : bytes) {
    EXPECT_EQ(write(connection.client(), &byte, 1), 1);
    connection.Turn();
  }
  connection.Turn();
  std::string answer(1000, '\0');
  answer.resize(std::max<ssize_t>(read(connection.client(), answer.data(), answer.size()), 0));
  close(connection.client());
  return answer;
}

TEST(WebConnection, AnHttp1ClientMayBeginInPieces) {
  const std::string answer = AnswerToPieces(
      "POST /publish?topic=a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\n\r\nhi");
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 OK\r\n")) << answer;
}

TEST(WebConnection, KeepAliveIsConfirmedToAnHttp10Client) {
  const std::string request = "POST /publish?topic=a HTTP/1.0\r\nhost: localhost\r\n";
  EXPECT_TRUE(AnswerToPieces(request + "\r\n").contains("connection: close"));
  EXPECT_TRUE(AnswerToPieces(request + "Connection: Keep-Alive\r\n\r\n")
                  .contains("connection: keep-alive"));
}

TEST(WebConnection, AnHttp2ClientMayBeginInPieces) {
  const std::string answer = AnswerToPieces("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  ASSERT_GT(answer.size(), 9u);
  EXPECT_EQ(answer[3], NGHTTP2_SETTINGS);
}

TEST(WebConnection, RequestsWaitWhileTheBrokerIsBusyAndTheConnectionGoesOn) {
  // The inbox of the other reactor has room for one message.
  test::HandDrivenNode node({.reactors = 2, .inbox_capacity = 1});
  test::RecordingSink sink;
  core::Session far(node.broker(1).session_host(), sink, {});
  far.Subscribe(1, {FilterKind::kWildcard, ">"}, core::OverflowPolicy::kDropOldest);
  node.Settle();

  test::WebConnection connection(node);
  test::Http2Client client(connection.client(), {}, nullptr);
  const auto publish = [&](const std::string& topic) {
    return client.Open("/publish?topic=" + topic, {{":authority", "localhost"}}, true);
  };
  const auto wait = [&](const std::function<bool()>& done) {
    return client.Wait([&] {
      connection.Turn();
      return done();
    });
  };
  const int32_t first = publish("a");
  const int32_t second = publish("b");
  ASSERT_TRUE(wait([&] { return client.reply(first).closed && client.reply(second).closed; }));
  node.Turn(0);
  ASSERT_FALSE(node.broker().intake_open());

  const int32_t third = publish("c");
  client.Ping();
  ASSERT_TRUE(wait([&] { return client.pings_answered() == 1; }));
  EXPECT_TRUE(client.reply(third).headers.empty());
  node.Settle();
  ASSERT_TRUE(wait([&] { return client.reply(third).closed; }));
  EXPECT_EQ(client.reply(third).headers.at(":status"), "200");
}

}  // namespace
}  // namespace belfry::frontend::web
