// SPDX-License-Identifier: Apache-2.0
//
// What a token permits by the rules of Mercure, as rules of the configuration write it
// (topic_pattern.h):
//
//     1.0  "authorization_details": [{"type": "https://mercure.rocks/authorization-detail",
//              "actions": ["subscribe"], "topics": [{"match": "https://example.com/books/1"}]}]
//     0.x  "mercure": {"subscribe": ["https://example.com/books/1"], "publish": ["*"]}
//
// The right to subscribe includes the right to read stored messages.
//
// Threads: a pure function; values. Fails: UNAUTHENTICATED with what is wrong. Claims that are
// understood only in part are refused as a whole.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status.h"
#include "common/topic/url_pattern.h"

namespace belfry::auth {

struct MercureGrants {
  std::vector<std::string> publish{};
  std::vector<std::string> subscribe{};
  // The patterns that no rule can express: "orders/{id}".
  std::vector<UrlPattern> publish_urls{};
  std::vector<UrlPattern> subscribe_urls{};
  // See rights::Identity.
  std::vector<std::pair<std::string, std::string>> payloads{};
  // From a token of 0.x, which needs no issuer, audience, user or expiry.
  bool is_old = false;
};

// None: the token has no claims of Mercure.
StatusOr<std::optional<MercureGrants>> ReadMercureGrants(const nlohmann::json& claims);

}  // namespace belfry::auth
