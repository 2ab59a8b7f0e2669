// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/http_answer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace belfry::http_client {
namespace {

using testing::HasSubstr;

// The body of a whole answer; no prefix of it is one.
std::string BodyOfWhole(const std::string& answer) {
  for (size_t bytes = 0; bytes < answer.size(); ++bytes) {
    const auto part = ReadHttpAnswer(answer.substr(0, bytes), false);
    EXPECT_TRUE(part.ok() && !part->has_value()) << answer.substr(0, bytes);
    EXPECT_FALSE(ReadHttpAnswer(answer.substr(0, bytes), true).ok()) << answer.substr(0, bytes);
  }
  const auto whole = ReadHttpAnswer(answer, false);
  EXPECT_TRUE(whole.ok() && whole->has_value()) << whole.status();
  return whole.ok() ? whole->value_or("(none)") : "(none)";
}

std::string Why(std::string_view received, bool ended = false) {
  return MessageOf(ReadHttpAnswer(received, ended).status());
}

TEST(HttpAnswer, IsWholeWhenItSaysSo) {
  EXPECT_EQ(BodyOfWhole("HTTP/1.1 200 OK\r\nServer: x\r\ncontent-LENGTH:  3 \r\n\r\nabc"), "abc");
  EXPECT_EQ(BodyOfWhole("HTTP/1.0 200\r\nContent-Length: 0\r\n\r\n"), "");
  EXPECT_EQ(BodyOfWhole("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"
                        "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\na"),
            "a");
}

TEST(HttpAnswer, JoinsChunks) {
  const std::string head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n";
  EXPECT_EQ(BodyOfWhole(head + "3\r\nabc\r\nA;x=y\r\n0123456789\r\n0\r\n\r\n"), "abc0123456789");
  EXPECT_THAT(Why(head + "x\r\n"), HasSubstr("malformed"));
  EXPECT_THAT(Why(head + "-1\r\n"), HasSubstr("malformed"));
  EXPECT_THAT(Why(head + "fffffffffffffff\r\nabc", true),
              HasSubstr("before the response was complete"));
  EXPECT_THAT(Why(head + "fffffffffffffffff\r\nabc"), HasSubstr("malformed"));
}

TEST(HttpAnswer, EndsWithTheConnectionOtherwise) {
  const std::string answer = "HTTP/1.1 200 OK\r\n\r\nabc";
  EXPECT_EQ(ReadHttpAnswer(answer, false)->has_value(), false);
  EXPECT_EQ(ReadHttpAnswer(answer, true)->value_or(""), "abc");
}

TEST(HttpAnswer, SaysWhatTheServerAnswersInstead) {
  EXPECT_THAT(Why("HTTP/1.1 404 Not Found\r\n\r\n"), HasSubstr("responded with \"404 Not Found\""));
  EXPECT_THAT(Why("HTTP/1.1 301 Moved\r\nLocation: https://b/\r\n\r\n"),
              HasSubstr("a redirect, which Belfry does not follow: \"https://b/\""));
  EXPECT_THAT(Why("HTTP/1.1 \r\n\r\n"), HasSubstr("malformed"));
  EXPECT_THAT(Why("\x15\x03\x01"), HasSubstr("does not speak HTTP/1.1"));
  EXPECT_THAT(Why("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n"), HasSubstr("malformed"));
  EXPECT_THAT(Why("", true), HasSubstr("before the response was complete"));
}

}  // namespace
}  // namespace belfry::http_client
