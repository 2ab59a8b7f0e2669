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
  EXPECT_TRUE(reader.is_http10());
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

// Feeds the text in pieces of this size, until the request is complete or refused.
void ReadInPieces(std::string_view text, size_t piece, RequestReader& reader) {
  while (!text.empty() && !reader.has_request() && !reader.refused()) {
    text.remove_prefix(reader.Read(text.substr(0, piece)));
  }
}

TEST(RequestReader, RefusesFramingThatAProxyMightReadDifferently) {
  const std::string chunked = "transfer-encoding: chunked\r\n\r\n";
  const std::string rests[] = {
      "transfer-encoding : chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
      "transfer-encoding: chunked\r\ncontent-length: 2\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
      "transfer-encoding:\r\ncontent-length: 2\r\n\r\nhi",
      "transfer-encoding: chunked, gzip\r\n\r\n2\r\nhi\r\n0\r\n\r\n",
      "connection: upgrade\r\nupgrade: a\r\ntransfer-encoding: gzip\r\n\r\n",
      "content-length: 2\r\ncontent-length: 2\r\n\r\nhi",
      "content-length: +2\r\n\r\nhi",
      "a: b\r\n content-length: 2\r\n\r\nhi",
      "a:\r\n\tcontent-length: 2\r\n\r\nhi",
      "a: b\ncontent-length: 2\r\n\r\nhi",
      "a: b\rcontent-length: 2\r\n\r\nhi",
      "content-length: 2\r\n\nhi",
      "content-length: 2\r\n\rXhi",
      ": a\r\n\r\n",
      "host: other\r\n\r\n",
      chunked + "2;a\nb\r\nhi\r\n0\r\n\r\n",
      chunked + "2\nhi\r\n0\r\n\r\n",
      chunked + "2\r\nhiXX0\r\n\r\n",
      chunked + "2\r\nh\r\n0\r\n\r\n",
      chunked + "2\r\nhi\r\n0\r\n\n",
      chunked + "2\r\nhi\r\n0\r\na: b\r\n c\r\n\r\n",
  };
  for (const std::string& rest : rests) {
    for (const size_t piece : {size_t{1}, size_t{7}, SIZE_MAX}) {
      RequestReader reader(100);
      ReadInPieces("POST / HTTP/1.1\r\nhost: a\r\n" + rest, piece, reader);
      ASSERT_TRUE(reader.refused()) << rest << " in pieces of " << piece;
      EXPECT_FALSE(reader.has_request());
      EXPECT_EQ(reader.builder().refusal().status, 400) << rest;
    }
  }
  EXPECT_EQ(RefusalOf("POST / HTTP/1.0\r\n" + chunked + "0\r\n\r\n"), 400);
  EXPECT_EQ(RefusalOf("GET http://me@a/ HTTP/1.1\r\n\r\n"), 400);
}

TEST(RequestReader, GivesOneFormToWhatClientsWriteDifferently) {
  const std::string text =
      "\r\nPOST http://node:1?topic=caf\xc3\xa9 HTTP/1.1\r\nHost: other\r\nA: \t b c "
      "\t\r\nEmpty:\r\n"
      "Transfer-Encoding: chunked\r\n\r\n2;a=b\r\n\n \r\n1\r\n\xff\r\n0\r\n"
      "Authorization: late\r\nConnection: close\r\n\r\n";
  for (size_t piece = 1; piece <= text.size(); ++piece) {
    RequestReader reader(100);
    ReadInPieces(text, piece, reader);
    ASSERT_TRUE(reader.has_request()) << piece;
    EXPECT_TRUE(reader.keep_alive());
    const Request request = reader.Take();
    EXPECT_EQ(request.target, "/?topic=caf\xc3\xa9");
    const decltype(request.headers) headers = {
        {"host", "node:1"}, {"a", "b c"}, {"empty", ""}, {"transfer-encoding", "chunked"}};
    EXPECT_EQ(request.headers, headers);
    EXPECT_EQ(request.body, "\n \xff");
  }
}

TEST(RequestReader, CountsEachFieldAndAnUnfinishedOne) {
  RequestReader reader(100);
  reader.Read("GET / HTTP/1.1\r\n");
  for (int i = 0; i < 500; ++i) reader.Read("a:\r\n");
  const size_t of_fields = reader.held_bytes();
  EXPECT_GT(of_fields, 499 * 2 * sizeof(std::string));
  reader.Read("b: " + std::string(10'000, 'v'));
  EXPECT_GT(reader.held_bytes(), of_fields + 10'000);
}

TEST(RequestReader, TrailersAndChunkExtensionsHaveAnEnd) {
  const std::string head = "POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n";
  EXPECT_EQ(RefusalOf(head + "0\r\na: " + std::string(1'000'000, 'v')), 431);
  EXPECT_EQ(RefusalOf(head + "1;" + std::string(1'000'000, 'a')), 431);
}

TEST(ParseResponse, AMalformedBodyLeavesTheStatus) {
  const std::string head = "HTTP/1.1 200 OK\r\nTransfer-Encoding : chunked\r\n\r\n";
  const ReceivedResponse parsed = ParseResponse(head + "x\r\n", /*ended=*/false);
  EXPECT_EQ(parsed.stage, ReceivedResponse::Stage::kMalformed);
  EXPECT_EQ(parsed.response.status, 200);
  EXPECT_EQ(ParseResponse("HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n", false).response.status,
            0);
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
