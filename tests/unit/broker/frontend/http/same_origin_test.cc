// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/same_origin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::frontend::http {
namespace {

belfry::http::Request From(const std::string& host, const std::string& origin) {
  return {.headers = {{"host", host}, {"origin", origin}}};
}

// On an address other than loopback, nothing else checks the host.
TEST(SameOrigin, AReboundNameIsTheSameOriginAndStillRefused) {
  const auto request = From("rebound.example:7452", "http://rebound.example:7452");
  EXPECT_TRUE(CheckSameOrigin(request, {}).ok());
  EXPECT_THAT(MessageOf(CheckNotRebound(request, {})),
              testing::HasSubstr("http://rebound.example:7452"));
  EXPECT_FALSE(CheckNotRebound(From("rebound.example:7452", ""), {}).ok());
}

TEST(SameOrigin, AddressesAndListedNamesAreAccepted) {
  const std::vector<std::string> origins = {"http://*.belfry.internal:7452"};
  for (const std::string host : {"10.0.0.7:7452", "[::1]:7452", "a.belfry.internal:7452"}) {
    EXPECT_TRUE(CheckNotRebound(From(host, "http://" + host), origins).ok()) << host;
    EXPECT_TRUE(CheckNotRebound(From(host, ""), origins).ok()) << host;
  }
}

TEST(SameOrigin, AStarAdmitsNobody) {
  const auto request = From("127.0.0.1:7452", "http://elsewhere.example");
  EXPECT_FALSE(CheckSameOrigin(request, {"*"}).ok());
  EXPECT_FALSE(CheckNotRebound(request, {"*"}).ok());
  EXPECT_FALSE(IsOwnHost("elsewhere.example", {"*"}));
}

}  // namespace
}  // namespace belfry::frontend::http
