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

}  // namespace
}  // namespace belfry::http
