// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/mercure_grants.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "broker/auth/json_object.h"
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

// `parse`: null if `text` is a topic and not a pattern.
Status AddMatcher(std::string_view text, PatternParser parse, std::vector<std::string>& rules) {
  const auto add = [&](std::string_view glob) {
    rules.push_back(fmt::format("{}{}", kGlobMark, glob));
  };
  if (rules.size() >= kMatchersMax) return BadClaim("has too many topics");
  if (text.starts_with(kHubTopics)) return {};
  if (text == "*" || parse == nullptr) {
    add(text == "*" ? "*" : GlobOf(text));
    return {};
  }
  const StatusOr<UrlPattern> pattern = parse(text);
  if (!pattern.ok())
    return BadClaim(fmt::format("is not supported: {}", MessageOf(pattern.status())));
  // Its glob would permit more topics than the pattern.
  if (!pattern->is_glob()) {
    return BadClaim(fmt::format(
        "permits {}, which is not supported; list the topics, or write {} for the last part",
        observability::JsonField(text, 128),
        parse == &UrlPattern::ParseTemplate ? "{+name}" : "*"));
  }
  add(pattern->Glob());
  return {};
}

// For one topic of a detail that permits subscribing. `rules`: those that were made of it.
void AddPresence(const std::string& payload, std::string_view match, bool is_pattern,
                 const std::vector<std::string>& rules, MercureGrants& grants) {
  if (const std::optional<Filter> topics = SubscriptionsAt(match, is_pattern)) {
    const bool is_one = topics->kind == FilterKind::kLiteral;
    grants.subscribe.push_back(
        fmt::format("{}{}", kGlobMark, is_one ? GlobOf(topics->text) : topics->text));
  }
  if (payload.empty()) return;
  for (const std::string& rule : rules) {
    grants.payloads.emplace_back(rule.substr(kGlobMark.size()), payload);
  }
}

Status AddDetail(const nlohmann::json& detail, MercureGrants& grants) {
  const nlohmann::json* const named = FieldOf(detail, "actions");
  const auto actions = named == nullptr ? std::nullopt : TextsOf(*named);
  const nlohmann::json* const topics = FieldOf(detail, "topics");
  if (!actions || actions->empty() || topics == nullptr || !topics->is_array() || topics->empty()) {
    return BadClaim("authorization_details has an entry without actions or topics");
  }
  const nlohmann::json* const data = FieldOf(detail, "payload");
  const std::string payload = data == nullptr ? std::string() : data->dump();
  for (const nlohmann::json& topic : *topics) {
    const std::string match = topic.is_object() ? TextOf(topic, "match") : std::string();
    if (match.empty()) return BadClaim("authorization_details has a topic without match");
    const std::string type = topic.contains("match_type") ? TextOf(topic, "match_type") : "exact";
    if (type != "exact" && type != "urlpattern") {
      return BadClaim(fmt::format("authorization_details has the unsupported match_type {}",
                                  observability::JsonField(type, 64)));
    }
    const PatternParser parse = type == "exact" ? nullptr : &UrlPattern::Parse;
    for (const auto& [action, rules] :
         {std::pair("publish", &grants.publish), std::pair("subscribe", &grants.subscribe)}) {
      if (std::find(actions->begin(), actions->end(), action) == actions->end()) continue;
      const auto before = static_cast<ptrdiff_t>(rules->size());
      if (Status status = AddMatcher(match, parse, *rules); !status.ok()) return status;
      if (rules != &grants.subscribe) continue;
      AddPresence(payload, match, parse != nullptr, {rules->begin() + before, rules->end()},
                  grants);
    }
  }
  return {};
}

}  // namespace

StatusOr<std::optional<MercureGrants>> ReadMercureGrants(const nlohmann::json& claims) {
  std::optional<MercureGrants> grants;
  if (const nlohmann::json* const details = FieldOf(claims, "authorization_details")) {
    if (!details->is_array()) return BadClaim("authorization_details is not a list");
    for (const nlohmann::json& detail : *details) {
      if (!detail.is_object() || TextOf(detail, "type") != kDetailType) continue;
      if (!grants) grants.emplace();
      if (Status status = AddDetail(detail, *grants); !status.ok()) return status;
    }
    return grants;
  }
  const nlohmann::json* const old = FieldOf(claims, "mercure");
  if (old == nullptr) return grants;
  if (!old->is_object()) return BadClaim("mercure is not an object");
  grants.emplace().is_old = true;
  for (const auto& [name, rules] :
       {std::pair("publish", &grants->publish), std::pair("subscribe", &grants->subscribe)}) {
    const nlohmann::json* const topics = FieldOf(*old, name);
    if (topics == nullptr || topics->is_null()) continue;
    const auto texts = TextsOf(*topics);
    if (!texts) return BadClaim(fmt::format("mercure.{} is not a list of topics", name));
    for (const std::string& text : *texts) {
      if (Status status = AddMatcher(text, &UrlPattern::ParseTemplate, *rules); !status.ok())
        return status;
    }
  }
  return grants;
}

}  // namespace belfry::auth
