// SPDX-License-Identifier: Apache-2.0
#include "net/http/request_builder.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::http {
namespace {

TEST(RequestBuilder, JoinsCookiesThatComeOneByOne) {
  RequestBuilder builder(100);
  EXPECT_TRUE(builder.AddHeader("cookie", "a=1"));
  EXPECT_TRUE(builder.AddHeader("accept", "*/*"));
  EXPECT_TRUE(builder.AddHeader("cookie", "b=2"));
  const Request request = builder.Take();
  EXPECT_EQ(request.Header("cookie"), "a=1; b=2");
  EXPECT_EQ(request.Header("accept"), "*/*");
}

TEST(RequestBuilder, StoresNothingBeyondALimit) {
  RequestBuilder builder(100);
  const std::string value(1000, 'x');
  int taken = 0;
  while (builder.AddHeader("name", value)) ++taken;
  EXPECT_EQ(builder.refusal().status, 431);
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(builder.AddHeader("name", value));
  EXPECT_FALSE(builder.AddBody("x"));
  EXPECT_LE(builder.request().headers.size(), static_cast<size_t>(taken) + 1);
}

TEST(RequestBuilder, CountsTheOverheadOfEachField) {
  for (const char* const name : {"a", "origin", "host", "cookie"}) {
    RequestBuilder builder(100);
    for (int i = 0; i < 32'000; ++i) builder.AddHeader(name, "v");
    ASSERT_TRUE(builder.refused()) << name;
    EXPECT_LE(builder.request().headers.size(), 1'000U) << name;
  }
}

TEST(RequestBuilder, KeepsTheOriginThatFollowsARefusal) {
  RequestBuilder builder(100);
  EXPECT_FALSE(builder.AddHeader("cookie", std::string(40'000, 'x')));
  builder.AddHeader("origin", "https://shop.example");
  EXPECT_EQ(builder.request().Header("origin"), "https://shop.example");
}

}  // namespace
}  // namespace belfry::http
