// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/mercure_grants.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "broker/json/json_object.h"
#include "broker/observability/escape.h"
#include "common/topic/mercure_subscriptions.h"
#include "common/topic/topic_pattern.h"
#include "common/topic/url_pattern.h"

namespace belfry::auth {
namespace {

constexpr std::string_view kDetailType = "https://mercure.rocks/authorization-detail";
// Topics of the hub itself. Belfry has only those of mercure_subscriptions.h.
constexpr std::string_view kHubTopics = "/.well-known/mercure";
constexpr size_t kMatchersMax = 1'000;

Status BadClaim(std::string_view why) {
  return MakeStatus(StatusCode::kUnauthenticated, fmt::format("the token's claim {}", why));
}

using PatternParser = StatusOr<UrlPattern> (*)(std::string_view);

// One entry of a list of topics.
struct Selector {
  std::string_view text;
  // Null: the text is a topic and not a pattern.
  PatternParser parse = nullptr;
  // Against which a relative pattern is resolved; may be empty.
  std::string_view origin{};
  // What others see of a subscriber; may be empty.
  std::string_view payload{};
};

Status AddSelector(const Selector& selector, bool subscribes, MercureGrants& grants) {
  std::vector<std::string>& rules = subscribes ? grants.subscribe : grants.publish;
  std::vector<UrlPattern>& urls = subscribes ? grants.subscribe_urls : grants.publish_urls;
  const auto add_payload = [&](const std::string& glob) {
    if (subscribes && !selector.payload.empty())
      grants.payloads.emplace_back(glob, selector.payload);
  };
  const auto add_glob = [&](const std::string& glob) {
    rules.push_back(fmt::format("{}{}", kGlobMark, glob));
    add_payload(glob);
  };
  const auto add_url = [&](const UrlPattern& url) {
    if (url.is_glob()) return add_glob(url.Glob());
    urls.push_back(url);
    add_payload(url.Glob());
  };
  if (rules.size() + urls.size() >= kMatchersMax) return BadClaim("has too many topics");
  if (selector.text.starts_with(kHubTopics)) return {};
  if (selector.text == "*" || selector.parse == nullptr) {
    add_glob(selector.text == "*" ? "*" : GlobOf(selector.text));
    return {};
  }
  const StatusOr<UrlPattern> pattern = selector.parse(selector.text);
  if (!pattern.ok())
    return BadClaim(fmt::format("is not supported: {}", MessageOf(pattern.status())));
  add_url(*pattern);
  if (pattern->is_relative() && !selector.origin.empty()) add_url(pattern->After(selector.origin));
  return {};
}

// For one topic of a detail that permits subscribing.
void AddPresence(std::string_view match, bool is_pattern, MercureGrants& grants) {
  const std::optional<Filter> topics = SubscriptionsAt(match, is_pattern);
  if (!topics) return;
  const bool is_one = topics->kind == FilterKind::kLiteral;
  grants.subscribe.push_back(
      fmt::format("{}{}", kGlobMark, is_one ? GlobOf(topics->text) : topics->text));
}

// The audience of a token is the URL of the hub. Empty: it is not one URL.
std::string HubOrigin(const nlohmann::json& claims) {
  const std::string url = json::TextOf(claims, "aud");
  const size_t scheme = url.find("://");
  return scheme == std::string::npos ? "" : url.substr(0, url.find('/', scheme + 3));
}

Status AddDetail(const nlohmann::json& detail, std::string_view origin, MercureGrants& grants) {
  const nlohmann::json* const named = json::FieldOf(detail, "actions");
  const auto actions = named == nullptr ? std::nullopt : json::TextsOf(*named);
  const nlohmann::json* const topics = json::FieldOf(detail, "topics");
  if (!actions || actions->empty() || topics == nullptr || !topics->is_array() || topics->empty()) {
    return BadClaim("authorization_details has an entry without actions or topics");
  }
  const nlohmann::json* const data = json::FieldOf(detail, "payload");
  const std::string payload = data == nullptr ? std::string() : data->dump();
  for (const nlohmann::json& topic : *topics) {
    const std::string match = topic.is_object() ? json::TextOf(topic, "match") : std::string();
    if (match.empty()) return BadClaim("authorization_details has a topic without match");
    const std::string type =
        topic.contains("match_type") ? json::TextOf(topic, "match_type") : "exact";
    if (type != "exact" && type != "urlpattern") {
      return BadClaim(fmt::format("authorization_details has the unsupported match_type {}",
                                  observability::JsonField(type, 64)));
    }
    const PatternParser parse = type == "exact" ? nullptr : &UrlPattern::Parse;
    for (const bool subscribes : {false, true}) {
      const std::string_view action = subscribes ? "subscribe" : "publish";
      if (std::find(actions->begin(), actions->end(), action) == actions->end()) continue;
      Status status = AddSelector({match, parse, origin, payload}, subscribes, grants);
      if (!status.ok()) return status;
      if (subscribes) AddPresence(match, parse != nullptr, grants);
    }
  }
  return {};
}

}  // namespace

StatusOr<std::optional<MercureGrants>> ReadMercureGrants(const nlohmann::json& claims) {
  std::optional<MercureGrants> grants;
  if (const nlohmann::json* const details = json::FieldOf(claims, "authorization_details")) {
    if (!details->is_array()) return BadClaim("authorization_details is not a list");
    for (const nlohmann::json& detail : *details) {
      if (!detail.is_object() || json::TextOf(detail, "type") != kDetailType) continue;
      if (!grants) grants.emplace();
      if (Status status = AddDetail(detail, HubOrigin(claims), *grants); !status.ok())
        return status;
    }
    return grants;
  }
  const nlohmann::json* const old = json::FieldOf(claims, "mercure");
  if (old == nullptr) return grants;
  if (!old->is_object()) return BadClaim("mercure is not an object");
  grants.emplace().is_old = true;
  for (const bool subscribes : {false, true}) {
    const std::string_view name = subscribes ? "subscribe" : "publish";
    const nlohmann::json* const topics = json::FieldOf(*old, name);
    if (topics == nullptr || topics->is_null()) continue;
    const auto texts = json::TextsOf(*topics);
    if (!texts) return BadClaim(fmt::format("mercure.{} is not a list of topics", name));
    for (const std::string& text : *texts) {
      Status status = AddSelector({text, &UrlPattern::ParseTemplate}, subscribes, *grants);
      if (!status.ok()) return status;
    }
  }
  return grants;
}

}  // namespace belfry::auth
