// SPDX-License-Identifier: Apache-2.0
#include "net/http/gzip.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::http {
namespace {

Response AnswerTo(const std::string& accepted, const std::string& body) {
  Response response{.body = body};
  GzipIfAccepted({.headers = {{"accept-encoding", accepted}}}, response);
  return response;
}

TEST(Gzip, AResponseIsCompressedForClientsThatAcceptIt) {
  const std::string body(10'000, 'x');
  for (const char* const accepted : {"gzip", "deflate, GZip", "br;q=1, gzip ; q=0.5"}) {
    const Response response = AnswerTo(accepted, body);
    ASSERT_EQ(response.headers.size(), 1u) << accepted;
    EXPECT_LT(response.body.size(), 100u);
    EXPECT_EQ(Gunzip(response.body, body.size()).value(), body);
  }
  for (const char* const accepted : {"", "identity", "br", "gzip;q=0", "gzip;q=0.000"}) {
    EXPECT_EQ(AnswerTo(accepted, body).body, body) << accepted;
  }
}

}  // namespace
}  // namespace belfry::http
