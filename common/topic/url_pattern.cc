// SPDX-License-Identifier: Apache-2.0
#include "common/topic/url_pattern.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace belfry {
namespace {

bool IsNameStart(char c) { return absl::ascii_isalpha(static_cast<unsigned char>(c)) || c == '_'; }
bool IsName(char c) { return IsNameStart(c) || absl::ascii_isdigit(static_cast<unsigned char>(c)); }

Status Unknown(std::string_view pattern, std::string_view part, std::string_view known) {
  return InvalidArgument(
      fmt::format("the pattern {} has \"{}\"; Belfry supports {}", pattern, part, known));
}

}  // namespace

std::string GlobOf(std::string_view topic) {
  std::string glob;
  for (const char c : topic) {
    if (std::string_view("*?[]\\").find(c) != std::string_view::npos) glob += '\\';
    glob += c;
  }
  return glob;
}

void UrlPattern::AddText(std::string_view text) {
  if (parts_.empty() || parts_.back().kind != Kind::kText) parts_.push_back({Kind::kText});
  parts_.back().text += text;
}

StatusOr<UrlPattern> UrlPattern::Parse(std::string_view pattern) {
  constexpr std::string_view kKnown = ":name and *";
  UrlPattern parsed;
  for (size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    const char next = at + 1 < pattern.size() ? pattern[at + 1] : '\0';
    if (c == '{' || c == '}' || c == '(' || c == ')') {
      return Unknown(pattern, pattern.substr(at, 1), kKnown);
    }
    if (c == '\\' && next != '\0') {
      parsed.AddText(pattern.substr(++at, 1));
      continue;
    }
    const bool is_name = c == ':' && IsNameStart(next);
    if (!is_name && c != '*') {
      parsed.AddText(pattern.substr(at, 1));
      continue;
    }
    while (is_name && at + 1 < pattern.size() && IsName(pattern[at + 1])) ++at;
    parsed.parts_.push_back({is_name ? Kind::kPathPart : Kind::kRest});
    const std::string_view modifier = pattern.substr(at + 1, 1);
    if (modifier == "?" || modifier == "+" || modifier == "*") {
      return Unknown(pattern, modifier, kKnown);
    }
  }
  return parsed.Checked();
}

bool UrlPattern::AddExpression(std::string_view expression) {
  const bool has_operator = expression.find_first_of("+#./;?&") == 0;
  const char sign = has_operator ? expression.front() : '\0';
  if (has_operator) expression.remove_prefix(1);
  bool is_first = true;
  for (const absl::string_view variable :
       absl::StrSplit(absl::string_view(expression.data(), expression.size()), ',')) {
    const absl::string_view name = variable.substr(0, variable.find_first_of(":*"));
    const auto is_name = [](char c) { return IsName(c) || c == '.' || c == '%'; };
    if (name.empty() || !std::all_of(name.begin(), name.end(), is_name)) return false;
    // Only variables of a path take a part each.
    if (!std::exchange(is_first, false) && sign != '/') continue;
    const bool has_slashes = sign == '+' || sign == '#' || (sign == '/' && variable.back() == '*');
    parts_.push_back({has_slashes ? Kind::kRest : Kind::kPathPart, {}, sign == '+' ? '\0' : sign});
  }
  return true;
}

StatusOr<UrlPattern> UrlPattern::Checked() const {
  if (parts_.size() <= kPartsMax) return *this;
  return InvalidArgument(fmt::format("a pattern has at most {} parts", kPartsMax));
}

UrlPattern UrlPattern::After(std::string_view text) const {
  UrlPattern longer = *this;
  longer.parts_.insert(longer.parts_.begin(), {Kind::kText, std::string(text)});
  return longer;
}

bool UrlPattern::is_relative() const {
  return !parts_.empty() && parts_.front().text.starts_with('/') &&
         !parts_.front().text.starts_with("//");
}

StatusOr<UrlPattern> UrlPattern::ParseTemplate(std::string_view uri_template) {
  UrlPattern parsed;
  size_t at = 0;
  while (at < uri_template.size()) {
    const size_t open = std::min(uri_template.find('{', at), uri_template.size());
    if (open > at) parsed.AddText(uri_template.substr(at, open - at));
    if (open == uri_template.size()) break;
    const size_t close = std::min(uri_template.find('}', open), uri_template.size());
    if (close == uri_template.size() ||
        !parsed.AddExpression(uri_template.substr(open + 1, close - open - 1))) {
      return Unknown(uri_template, uri_template.substr(open, close - open + 1),
                     "the expressions of RFC 6570, such as {name}, {+name} and {/name}");
    }
    at = close + 1;
  }
  return parsed.Checked();
}

bool UrlPattern::Matches(std::string_view topic) const {
  // Whether the parts so far can end at each place of the topic.
  std::vector<bool> ends(topic.size() + 1);
  ends[0] = true;
  for (const Part& part : parts_) {
    std::vector<bool> next(topic.size() + 1);
    if (part.kind == Kind::kText) {
      for (size_t at = 0; at + part.text.size() <= topic.size(); ++at) {
        if (ends[at] && topic.substr(at).starts_with(part.text)) next[at + part.text.size()] = true;
      }
    } else if (part.lead != 0) {
      bool is_inside = false;
      next = ends;
      for (size_t at = 0; at < topic.size(); ++at) {
        is_inside = (ends[at] && topic[at] == part.lead) ||
                    (is_inside && (part.kind == Kind::kRest || topic[at] != '/'));
        if (is_inside) next[at + 1] = true;
      }
    } else {
      const bool is_rest = part.kind == Kind::kRest;
      next[0] = is_rest && ends[0];
      for (size_t at = 0; at < topic.size(); ++at) {
        next[at + 1] =
            (is_rest && ends[at + 1]) || ((ends[at] || next[at]) && (is_rest || topic[at] != '/'));
      }
    }
    ends = std::move(next);
  }
  return ends.back();
}

std::string UrlPattern::Glob() const {
  std::string glob;
  bool is_after_star = false;
  for (const Part& part : parts_) {
    if (part.kind == Kind::kText) glob += GlobOf(part.text);
    if (!std::exchange(is_after_star, part.kind != Kind::kText) && is_after_star) glob += '*';
  }
  return glob;
}

bool UrlPattern::is_glob() const {
  return std::none_of(parts_.begin(), parts_.end(), [](const Part& part) {
    return part.kind == Kind::kPathPart || part.lead != 0;
  });
}

}  // namespace belfry
