// SPDX-License-Identifier: Apache-2.0
#include "net/http/http1_parser.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::http {
namespace {

constexpr char kPost[] =
    "POST /publish?topic=a HTTP/1.1\r\nHost: localhost\r\nX-Some-Name: value\r\ncontent-length: "
    "5\r\n\r\nhello";

TEST(RequestReader, ReadsARequestInPieces) {
  const std::string text = kPost;
  for (size_t piece = 1; piece <= text.size(); ++piece) {
    RequestReader reader(100);
    for (size_t at = 0; at < text.size(); at += piece) {
      EXPECT_FALSE(reader.has_request());
      const std::string part = text.substr(at, piece);
      EXPECT_EQ(reader.Read(part), part.size());
    }
    ASSERT_TRUE(reader.has_request()) << piece;
    EXPECT_TRUE(reader.keep_alive());
    const Request request = reader.Take();
    EXPECT_EQ(request.method, "POST");
    EXPECT_EQ(request.path(), "/publish");
    EXPECT_EQ(request.parameters(), "topic=a");
    EXPECT_EQ(request.Header("x-some-name"), "value");
    EXPECT_EQ(request.body, "hello");
  }
}

TEST(RequestReader, StopsAfterEachRequest) {
  RequestReader reader(100);
  const std::string two = std::string(kPost) + "GET / HTTP/1.0\r\n\r\n";
  EXPECT_EQ(reader.Read(two), sizeof(kPost) - 1);
  reader.Take();
  EXPECT_FALSE(reader.in_request());
  const std::string rest = two.substr(sizeof(kPost) - 1);
  EXPECT_EQ(reader.Read(rest), rest.size());
  ASSERT_TRUE(reader.has_request());
  EXPECT_FALSE(reader.keep_alive());
  EXPECT_FALSE(reader.takes_chunks());
  EXPECT_EQ(reader.Take().method, "GET");
}

int RefusalOf(const std::string& text) {
  RequestReader reader(100);
  reader.Read(text);
  return reader.refused() ? reader.builder().refusal().status : 0;
}

TEST(RequestReader, RefusesOversizedAndMalformedRequests) {
  EXPECT_EQ(RefusalOf("GET /" + std::string(70'000, 'a') + " HTTP/1.1\r\n\r\n"), 414);
  EXPECT_NE(RefusalOf("GET /" + std::string(1'000'000, 'a')), 0) << "it need not end";
  EXPECT_EQ(RefusalOf("GET / HTTP/1.1\r\nx: " + std::string(40'000, 'a') + "\r\n\r\n"), 431);
  EXPECT_EQ(RefusalOf("POST / HTTP/1.1\r\ncontent-length: 101\r\n\r\n"), 413);
  EXPECT_EQ(RefusalOf("POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n65\r\n" +
                      std::string(101, 'a')),
            413);
  EXPECT_EQ(RefusalOf("nothing of the kind\r\n\r\n"), 400);
}

TEST(RequestReader, ReportsExpect100ContinueOnce) {
  RequestReader reader(100);
  reader.Read("POST / HTTP/1.1\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n");
  EXPECT_TRUE(reader.TakeExpectation());
  EXPECT_FALSE(reader.TakeExpectation());
  reader.Read("hi");
  EXPECT_TRUE(reader.has_request());
}

}  // namespace
}  // namespace belfry::http
