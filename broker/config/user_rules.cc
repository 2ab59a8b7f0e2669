// SPDX-License-Identifier: Apache-2.0
#include "broker/config/user_rules.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>

#include "broker/config/value_text.h"

namespace belfry::config {
namespace {

constexpr std::string_view kPlace = "{user}";
// Those that would mean something in a rule.
constexpr std::string_view kSigns = "*>?[]\\";

bool HasPlace(std::string_view rule) { return rule.find(kPlace) != std::string_view::npos; }

// A dot would let ann@example.co reach into the topics of ann@example.co.uk, so it becomes %2E.
// Names that have this escape themselves stay distinct.
std::string NameInRule(std::string_view user, std::string_view rule) {
  const bool has_segments =
      !rule.starts_with(kGlobMark) || rule.find('.') != std::string_view::npos;
  if (!has_segments) return std::string(user);
  return absl::StrReplaceAll({user.data(), user.size()},
                             {{".", "%2E"}, {"%2E", "%252E"}, {"%25", "%2525"}});
}

Status CheckName(std::string_view user, std::string_view rule) {
  if (!HasPlace(rule)) {
    const size_t open = rule.find('{');
    if (open == std::string_view::npos || rule.find('}', open) == std::string_view::npos) return {};
    return InvalidArgument(
        fmt::format("the rule {} has braces, but the only placeholder is {{user}}", Quoted(rule)));
  }
  if (user.find_first_of(kSigns) != std::string_view::npos) {
    return InvalidArgument(
        fmt::format("the rule {} cannot be used with the name {}, which contains one of the "
                    "characters {}; rename the user",
                    Quoted(rule), Quoted(user), kSigns));
  }
  if (rule.starts_with(kGlobMark)) {
    const size_t behind = rule.find(kPlace) + kPlace.size();
    const char separator = behind < rule.size() ? rule[behind] : '\0';
    if (separator != '\0' && kSigns.find(separator) != std::string_view::npos) {
      return InvalidArgument(
          fmt::format("the rule {} would also match the topics of users with longer names; put a "
                      "separator after {{user}}, as in \"glob:chat:{{user}}:*\"",
                      Quoted(rule)));
    }
    if (separator != '\0' && NameInRule(user, rule).find(separator) != std::string::npos) {
      return InvalidArgument(
          fmt::format("the rule {} cannot be used with the name {}, which contains the rule's "
                      "separator; rename the user",
                      Quoted(rule), Quoted(user)));
    }
  }
  return {};
}

}  // namespace

StatusOr<TopicPattern> PatternFor(std::string_view user, std::string_view rule) {
  if (Status status = CheckName(user, rule); !status.ok()) return status;
  if (!HasPlace(rule)) return TopicPattern::Parse(rule);
  return TopicPattern::Parse(
      absl::StrReplaceAll({rule.data(), rule.size()}, {{"{user}", NameInRule(user, rule)}}));
}

bool DependOnUser(const GrantsConfig& grants) {
  const auto depends = [](const GrantsConfig::Lists& lists) {
    return std::any_of(lists.begin(), lists.end(), [](const std::vector<std::string>& rules) {
      return std::any_of(rules.begin(), rules.end(), &HasPlace);
    });
  };
  return depends(grants.allow) || depends(grants.deny);
}

Status CheckRulesFor(std::string_view user, const GrantsConfig& grants) {
  for (const GrantsConfig::Lists* lists : {&grants.allow, &grants.deny}) {
    for (const std::vector<std::string>& rules : *lists) {
      for (const std::string& rule : rules) {
        // Without a place for the name it was read already.
        Status status = HasPlace(rule) ? PatternFor(user, rule).status() : CheckName(user, rule);
        if (!status.ok()) return status;
      }
    }
  }
  return {};
}

}  // namespace belfry::config
