// SPDX-License-Identifier: Apache-2.0
#include "cli/output/rights_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

std::string RuleText(const v1::RightRule& rule) {
  return fmt::format("{}{} ({})", rule.deny() ? "not " : "", TerminalText(rule.pattern()),
                     TerminalText(rule.from()));
}

std::string RuleJson(const v1::RightRule& rule) {
  return JsonObject()
      .Text("pattern", rule.pattern())
      .Bool("deny", rule.deny())
      .Text("from", rule.from())
      .Line();
}

std::string LimitText(const v1::UserLimit& limit) {
  const std::string name = TerminalText(limit.name());
  if (limit.has_now()) return fmt::format("{} of {} {}", limit.now(), limit.most(), name);
  return fmt::format("{} {}", limit.most(), name);
}

std::string LimitJson(const v1::UserLimit& limit) {
  JsonObject json;
  json.Text("name", limit.name()).Number("most", limit.most());
  if (limit.has_now()) {
    json.Number("now", limit.now());
  } else {
    json.Null("now");
  }
  return json.Line();
}

std::string LoginText(const v1::WhoAmIResponse& who, int64_t now_unix_ms) {
  if (who.login() == "none") return "not logged in";
  std::string text = fmt::format("by {}", TerminalText(who.login()));
  if (who.expires_unix_ms() == 0) return text;
  const int64_t left = who.expires_unix_ms() - now_unix_ms;
  return left > 0 ? fmt::format("{}, expires in {}", text, AgeText(static_cast<uint64_t>(left)))
                  : text + ", expired";
}

}  // namespace

std::string WhoAmIText(const v1::WhoAmIResponse& who, int64_t now_unix_ms, const Style& style) {
  if (who.user().empty())
    return "this broker has no users configured: every client has all permissions\n";
  std::string text =
      fmt::format("user          {}, {}\n", TerminalText(who.user()), LoginText(who, now_unix_ms));
  for (const v1::RightRules& right : who.rights()) {
    std::string name = TerminalText(right.right());
    for (const v1::RightRule& rule : right.rules()) {
      const std::string shown = RuleText(rule);
      text += fmt::format("{:<14}{}\n", name, rule.deny() ? style.Yellow(shown) : shown);
      name.clear();
    }
  }
  if (who.rights().empty()) text += "permissions   none: no rule allows anything\n";
  std::string name = "limits";
  for (const v1::UserLimit& limit : who.limits()) {
    text += fmt::format("{:<14}{}\n", name, LimitText(limit));
    name.clear();
  }
  return text;
}

std::string WhoAmIJson(const v1::WhoAmIResponse& who) {
  JsonObject rights;
  for (const v1::RightRules& right : who.rights()) {
    std::string rules;
    for (const v1::RightRule& rule : right.rules()) {
      rules.append(rules.empty() ? "" : ",").append(RuleJson(rule));
    }
    rights.Raw(right.right(), "[" + rules + "]");
  }
  JsonObject json;
  json.TextOrNull("user", who.user()).Text("login", who.login());
  if (who.expires_unix_ms() > 0) {
    json.Number("expires_unix_ms", static_cast<uint64_t>(who.expires_unix_ms()));
  } else {
    json.Null("expires_unix_ms");
  }
  std::string limits;
  for (const v1::UserLimit& limit : who.limits()) {
    limits.append(limits.empty() ? "" : ",").append(LimitJson(limit));
  }
  return json.Raw("rights", rights.Line()).Raw("limits", "[" + limits + "]").Line();
}

std::string CanText(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer, const Style& style) {
  const std::string name = user.empty() ? "everybody" : TerminalText(user);
  const std::string may = answer.allowed() ? "may" : style.Yellow("may not");
  std::string why = "no rule allows it";
  if (answer.has_rule()) {
    why = fmt::format("{}{} ({})", TerminalText(answer.rule().pattern()),
                      answer.rule().deny() ? " is denied" : "", TerminalText(answer.rule().from()));
  } else if (answer.allowed()) {
    why = "this broker has no users configured";
  }
  return fmt::format("{} {} {} {}: {}\n", name, may, asked.right, TerminalText(asked.topic), why);
}

std::string CanJson(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer) {
  JsonObject json;
  json.TextOrNull("user", user)
      .Text("right", asked.right)
      .Text("topic", asked.topic)
      .Bool("allowed", answer.allowed());
  if (answer.has_rule()) {
    json.Raw("rule", RuleJson(answer.rule()));
  } else {
    json.Null("rule");
  }
  return json.Line();
}

}  // namespace belfry::cli
