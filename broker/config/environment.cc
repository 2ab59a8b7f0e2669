// SPDX-License-Identifier: Apache-2.0
#include "broker/config/environment.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace belfry::config {
namespace {

constexpr std::string_view kVariablePrefix = "BELFRYD_";

void FindSetting(Variable& variable) {
  std::vector<std::string> parts =
      absl::StrSplit(absl::AsciiStrToLower(variable.name.substr(kVariablePrefix.size())), "__");
  const TableList* const list = FindTableList(CurrentSpelling(parts.front()));
  if (list != nullptr && parts.size() > 2 && absl::SimpleAtoi(parts[1], &variable.element)) {
    variable.list = list;
    parts.erase(parts.begin() + 1);
    parts.front() = list->name;
  }
  variable.key_name = CurrentSpelling(absl::StrJoin(parts, "."));
  variable.key =
      variable.list == nullptr ? FindKey(variable.key_name) : FindKey(*list, variable.key_name);
}

std::string VariableOf(std::string_view key, const Variable& like) {
  std::string name(key);
  if (like.list != nullptr) name.insert(like.list->name.size(), fmt::format(".{}", like.element));
  return fmt::format("{}{}", kVariablePrefix,
                     absl::AsciiStrToUpper(absl::StrReplaceAll(name, {{".", "__"}})));
}

// As BELFRYD_NODE_ID.
bool LacksUnderscores(const std::string& name) {
  return std::ranges::any_of(Keys(), [&name](const Key& key) {
    return absl::StrReplaceAll(VariableOf(key.name, {}), {{"__", "_"}}) == name;
  });
}

}  // namespace

std::vector<Variable> SettingsIn(std::span<const std::string> environment) {
  std::vector<Variable> variables;
  for (const std::string& entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kVariablePrefix) || equals == std::string::npos) continue;
    const bool has_dots = entry.find("__", kVariablePrefix.size()) < equals;
    if (!has_dots && !LacksUnderscores(entry.substr(0, equals))) continue;
    variables.push_back(
        {.name = entry.substr(0, equals), .value = entry.substr(equals + 1), .key_name = {}});
    FindSetting(variables.back());
  }
  std::ranges::sort(variables, {}, [](const Variable& one) {
    return std::tuple(one.list == nullptr ? "" : one.list->name, one.element, one.name);
  });
  return variables;
}

std::vector<std::string> UnknownVariables(std::span<const std::string> environment) {
  std::vector<std::string> warnings;
  for (const Variable& variable : SettingsIn(environment)) {
    if (variable.key != nullptr) continue;
    const std::string_view first =
        std::string_view(variable.key_name).substr(0, variable.key_name.find('.'));
    Variable like = variable;
    like.list = FindTableList(first);
    const std::string_view nearest = like.list == nullptr
                                         ? NearestKey(variable.key_name)
                                         : NearestKey(*like.list, variable.key_name);
    warnings.push_back(
        fmt::format("the variable {} names no setting and is ignored; the nearest known one is {}",
                    variable.name, VariableOf(nearest, like)));
  }
  return warnings;
}

}  // namespace belfry::config
