// SPDX-License-Identifier: Apache-2.0
#include "broker/config/list_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <iterator>

#include "broker/config/key_table.h"
#include "broker/config/topic_tables.h"
#include "broker/config/user_rules.h"
#include "broker/config/value_text.h"
#include "common/topic/rule_filter.h"

namespace belfry::config {
namespace {

// What one [[topics]] table says, and whether an earlier one leaves it anything.
Status CheckTopics(const Config& config, const ElementPlaces& places) {
  for (size_t i = 0; i < config.topics.size(); ++i) {
    const TopicRule& rule = config.topics[i];
    const std::string where = places.Of("topics", i);
    if (!rule.match.empty() && !rule.glob.empty()) {
      return InvalidArgument(fmt::format("{} has both match and glob; remove one of them", where));
    }
    if (rule.match.empty() && rule.glob.empty()) {
      return InvalidArgument(
          fmt::format("{} has no match; write match = \"orders.>\" or another filter", where));
    }
    if (Status status = ValidateTopicSettings(rule.settings); !status.ok()) {
      return InvalidArgument(fmt::format("{} {}: {}", where, NameOf(rule), MessageOf(status)));
    }
    const std::string filter = FilterOf(rule);
    for (size_t earlier = 0; earlier < i; ++earlier) {
      const std::string wider = FilterOf(config.topics[earlier]);
      if (!RuleFilter::Of(wider).Covers(RuleFilter::Of(filter))) continue;
      if (wider != filter) {
        return InvalidArgument(fmt::format(
            "{} {} has no effect, because {} on {} comes first and matches all of its topics; put "
            "the narrower table first, or remove it",
            where, NameOf(rule), NameOf(config.topics[earlier]),
            places.Briefly("topics", earlier)));
      }
      return InvalidArgument(
          fmt::format("{} {} already appears on {}, and the first match wins; remove one of them",
                      where, NameOf(rule), places.Briefly("topics", earlier)));
    }
  }
  return {};
}

// Each has a value of its own in this member; an empty one only if it may be.
template <class Element>
Status CheckUnique(std::string_view list, const std::vector<Element>& elements,
                   std::string_view key, std::string Element::*member, bool may_be_empty,
                   const ElementPlaces& places) {
  std::map<std::string_view, size_t> seen;
  for (size_t i = 0; i < elements.size(); ++i) {
    const std::string& value = elements[i].*member;
    if (value.empty() && may_be_empty) continue;
    if (value.empty()) {
      return InvalidArgument(fmt::format("{} has no {}; write {} = \"chat\" or another name",
                                         places.Of(list, i), key, key));
    }
    const auto [earlier, is_new] = seen.emplace(value, i);
    if (is_new) continue;
    return InvalidArgument(fmt::format("{} {} = {} already appears on {}; remove one of them",
                                       places.Of(list, i), key, Quoted(value),
                                       places.Briefly(list, earlier->second)));
  }
  return {};
}

Status CheckGroups(const Config& config, const std::vector<std::string>& groups,
                   const std::string& where) {
  for (const std::string& name : groups) {
    const bool known = std::any_of(config.groups.begin(), config.groups.end(),
                                   [&](const GroupConfig& group) { return group.name == name; });
    if (known) continue;
    return InvalidArgument(
        fmt::format("{} has the role {}, which is not defined; add a [[roles]] table with name = "
                    "{}, or remove it from roles",
                    where, Quoted(name), Quoted(name)));
  }
  return {};
}

Status CheckRulesOf(const Config& config, size_t place, const ElementPlaces& places) {
  const UserConfig& user = config.users[place];
  Status status = CheckRulesFor(user.name, user.grants);
  for (const GroupConfig& group : config.groups) {
    const auto named = std::find(user.groups.begin(), user.groups.end(), group.name);
    if (status.ok() && named != user.groups.end()) {
      status = CheckRulesFor(user.name, group.grants);
    }
  }
  if (status.ok()) return status;
  return InvalidArgument(fmt::format("{}: {}", places.Of("users", place), MessageOf(status)));
}

Status CheckUsers(const Config& config, const ElementPlaces& places) {
  for (const Status& status :
       {CheckUnique("roles", config.groups, "name", &GroupConfig::name, false, places),
        CheckUnique("users", config.users, "name", &UserConfig::name, false, places),
        CheckUnique("users", config.users, "certificate", &UserConfig::certificate, true, places),
        CheckUnique("issuers", config.issuers, "issuer", &IssuerConfig::issuer, false, places)}) {
    if (!status.ok()) return status;
  }
  for (size_t user = 0; user < config.users.size(); ++user) {
    const std::string where = places.Of("users", user);
    Status status = CheckGroups(config, config.users[user].groups, where);
    if (status.ok()) status = CheckRulesOf(config, user, places);
    if (!status.ok()) return status;
  }
  for (size_t i = 0; i < config.issuers.size(); ++i) {
    const IssuerConfig& issuer = config.issuers[i];
    const std::string where = places.Of("issuers", i);
    if (issuer.audiences.empty() || (issuer.keys.empty() && issuer.secret_file.empty())) {
      return InvalidArgument(fmt::format(
          "{} has no {}", where,
          issuer.audiences.empty()
              ? "audience; write audience = \"belfry\", or the value of the tokens' aud claim"
              : "keys; set it to the issuer's JWKS file or its https:// URL"));
    }
    if (Status status = CheckGroups(config, issuer.groups, where); !status.ok()) return status;
  }
  return {};
}

// Each of these is empty if nothing is wrong.
std::string ProblemOfEvents(const std::vector<std::string>& events) {
  for (const std::string& event : events) {
    if (std::ranges::count(kPusherWebhookEvents, event) != 0) continue;
    return fmt::format("has the unknown webhook event {}; use {}", Quoted(event),
                       fmt::join(kPusherWebhookEvents, ", "));
  }
  return "";
}

std::string ProblemOf(const PusherConfig& app) {
  if (app.id.empty()) return "has no id; set it to the app ID of your Pusher libraries";
  if (app.key.empty()) return "has no key; set it to the app key of your Pusher libraries";
  if (app.secret_file.empty()) return "has no secret_file; save the app secret in a file";
  if (app.id.find('.') != std::string::npos || app.id == "belfry") {
    return fmt::format(
        "has the id {}, which is the first segment of its topics; choose one without dots, and not "
        "\"belfry\"",
        Quoted(app.id));
  }
  if (app.webhook_url.empty() && !app.webhook_events.empty()) {
    return "has webhook_events without a webhook_url";
  }
  return ProblemOfEvents(app.webhook_events);
}

std::string ProblemOfWebhook(const Config& config, size_t number) {
  const WebhookConfig& webhook = config.webhooks[number];
  if (webhook.url.empty()) return "has no url";
  if (std::ranges::count(config.pusher, webhook.app, &PusherConfig::id) == 0) {
    return "names no app; set app to the id of a [[pusher]] table";
  }
  if (!std::ranges::all_of(webhook.channel_prefix, IsPusherChannelCharacter)) {
    return "has a channel_prefix that no channel begins with; write it without wildcards, as "
           "\"presence-\"";
  }
  for (size_t earlier = 0; earlier < number; ++earlier) {
    const WebhookConfig& other = config.webhooks[earlier];
    if (other.app == webhook.app && other.url == webhook.url &&
        other.channel_prefix == webhook.channel_prefix) {
      return "repeats the url and channel_prefix of an earlier table; list all events in one";
    }
  }
  return ProblemOfEvents(webhook.events);
}

Status CheckPusher(const Config& config, const ElementPlaces& places) {
  for (size_t i = 0; i < config.pusher.size(); ++i) {
    const std::string problem = ProblemOf(config.pusher[i]);
    if (problem.empty()) continue;
    return InvalidArgument(fmt::format("{} {}", places.Of("pusher", i), problem));
  }
  for (size_t i = 0; i < config.webhooks.size(); ++i) {
    const std::string problem = ProblemOfWebhook(config, i);
    if (problem.empty()) continue;
    return InvalidArgument(fmt::format("{} {}", places.Of("webhooks", i), problem));
  }
  Status ids = CheckUnique("pusher", config.pusher, "id", &PusherConfig::id, false, places);
  if (!ids.ok()) return ids;
  return CheckUnique("pusher", config.pusher, "key", &PusherConfig::key, false, places);
}

}  // namespace

std::string ElementPlaces::Of(std::string_view list, size_t element) const {
  if (const std::string* const variable = VariableOf(list, element)) {
    return fmt::format("{}: [[{}]]", *variable, list);
  }
  return fmt::format("{}:{}: [[{}]]", file, lines.find(list)->second[element], list);
}

std::string ElementPlaces::Briefly(std::string_view list, size_t element) const {
  const std::string* const variable = VariableOf(list, element);
  return variable != nullptr ? *variable
                             : fmt::format("line {}", lines.find(list)->second[element]);
}

const std::string* ElementPlaces::VariableOf(std::string_view list, size_t element) const {
  const auto of_file = lines.find(list);
  const size_t in_file = of_file == lines.end() ? 0 : of_file->second.size();
  return element < in_file ? nullptr : &variables.find(list)->second[element - in_file];
}

Status CheckLists(const Config& config, const ElementPlaces& places) {
  Status status = CheckTopics(config, places);
  if (status.ok()) status = CheckPusher(config, places);
  return status.ok() ? CheckUsers(config, places) : status;
}

}  // namespace belfry::config
