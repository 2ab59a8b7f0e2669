// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/sender_page.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/api_context.h"

namespace belfry::frontend::web {
namespace {

using Trust = SenderPage::Trust;
using Headers = std::vector<std::pair<std::string, std::string>>;

Trust TrustIn(const Headers& headers, const std::vector<std::string>& origins = {},
              bool loopback = false, bool has_tls = false) {
  Request request;
  request.headers = headers;
  const SystemClock clock;
  const test::ApiContext api(clock, {});
  WebContext context{api.context};
  context.origins = origins;
  context.has_tls = has_tls;
  return SenderOf(request, loopback, context).trust;
}

TEST(SenderPage, IsTrustedOnItsOwnSite) {
  EXPECT_EQ(TrustIn({{"host", "hub.example"}}), Trust::kFull);
  EXPECT_EQ(TrustIn({{"host", "hub.example"}, {"origin", "https://hub.example"}}), Trust::kFull);
  EXPECT_EQ(TrustIn({{"host", "127.0.0.1:1"}, {"origin", "http://127.0.0.1:1"}}, {}, true),
            Trust::kFull);
}

TEST(SenderPage, WithoutHttpsIsOfAnotherSite) {
  const Headers plain = {{"host", "hub.example"}, {"origin", "http://hub.example"}};
  const Headers safe = {{"host", "hub.example"}, {"origin", "https://hub.example"}};
  EXPECT_EQ(TrustIn(plain), Trust::kFull);
  EXPECT_EQ(TrustIn(plain, {}, false, true), Trust::kNone);
  EXPECT_EQ(TrustIn(safe, {}, false, true), Trust::kFull);
  // Behind a proxy.
  EXPECT_EQ(TrustIn(plain, {"https://hub.example"}), Trust::kNone);
  EXPECT_EQ(TrustIn(safe, {"https://hub.example"}), Trust::kFull);
  EXPECT_EQ(TrustIn(plain, {"https://hub.example", "http://hub.example"}), Trust::kFull);
}

TEST(SenderPage, OfAnotherSiteNeedsToBeNamed) {
  const Headers headers = {{"host", "hub.example"}, {"origin", "https://shop.example"}};
  EXPECT_EQ(TrustIn(headers), Trust::kNone);
  EXPECT_EQ(TrustIn(headers, {"https://shop.example"}), Trust::kFull);
  EXPECT_EQ(TrustIn(headers, {"http://shop.example"}), Trust::kNone);
  EXPECT_EQ(TrustIn(headers, {"*"}), Trust::kGuest);
  EXPECT_EQ(TrustIn(headers, {"*", "https://shop.example"}), Trust::kFull);
}

// <img src="https://hub.example/...">
TEST(SenderPage, OfAnotherSiteMayHideItsOrigin) {
  EXPECT_EQ(TrustIn({{"host", "hub.example"}, {"sec-fetch-site", "cross-site"}}), Trust::kGuest);
}

TEST(SenderPage, MayNotGiveThisMachineAName) {
  const Headers headers = {{"host", "evil.example"}, {"origin", "http://evil.example"}};
  EXPECT_EQ(TrustIn(headers, {}, true), Trust::kNone);
  EXPECT_EQ(TrustIn(headers, {"*"}, true), Trust::kGuest);
  EXPECT_EQ(TrustIn(headers, {"http://evil.example"}, true), Trust::kFull);
}

}  // namespace
}  // namespace belfry::frontend::web
