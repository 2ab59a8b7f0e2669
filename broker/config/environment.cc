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
#include <utility>

#include "broker/config/value_text.h"

namespace belfry::config {
namespace {

constexpr std::string_view kVariablePrefix = "BELFRYD_";
constexpr std::string_view kDigits = "0123456789";

void FindSetting(Variable& variable) {
  std::vector<std::string> parts =
      absl::StrSplit(absl::AsciiStrToLower(variable.name.substr(kVariablePrefix.size())), "__");
  const TableList* const list = FindTableList(parts.front());
  if (list != nullptr && parts.size() > 2 && absl::SimpleAtoi(parts[1], &variable.element)) {
    variable.list = list;
    parts.erase(parts.begin() + 1);
    parts.front() = list->name;
  }
  variable.key_name = absl::StrJoin(parts, ".");
  variable.key =
      variable.list == nullptr ? FindKey(variable.key_name) : FindKey(*list, variable.key_name);
}

std::string VariableOf(std::string_view key, const Variable& like) {
  std::string name(key);
  if (like.list != nullptr) name.insert(like.list->name.size(), fmt::format(".{}", like.element));
  return fmt::format("{}{}", kVariablePrefix,
                     absl::AsciiStrToUpper(absl::StrReplaceAll(name, {{".", "__"}})));
}

std::string WithoutUnderscores(std::string_view name) {
  std::string letters = absl::AsciiStrToUpper({name.data(), name.size()});
  std::erase_if(letters, [](char c) { return c == '_' || c == '.' || c == '-'; });
  return letters;
}

// The variable that has the same letters, as BELFRYD_USERS__0__NAME for BELFRYD_USERS_0_NAME.
// Empty: there is none. `letters`: without the prefix.
std::string VariableWithLetters(std::string_view letters) {
  for (const Key& key : Keys()) {
    if (WithoutUnderscores(key.name) == letters) return VariableOf(key.name, {});
  }
  const size_t begin = std::min(letters.find_first_of(kDigits), letters.size());
  const size_t end = std::min(letters.find_first_not_of(kDigits, begin), letters.size());
  const std::string unnumbered = fmt::format("{}{}", letters.substr(0, begin), letters.substr(end));
  Variable like{.element = ParseInteger(letters.substr(begin, end - begin)).value_or(0)};
  for (const TableList& list : TableLists()) {
    like.list = &list;
    for (const Key& key : list.keys) {
      if (WithoutUnderscores(key.name) == unnumbered) return VariableOf(key.name, like);
    }
  }
  return "";
}

std::string NearestVariable(const std::string& name) {
  Variable variable{.name = name};
  FindSetting(variable);
  const std::string_view key_name = variable.key_name;
  variable.list = FindTableList(key_name.substr(0, key_name.find_first_of("._")));
  return VariableOf(
      variable.list == nullptr ? NearestKey(key_name) : NearestKey(*variable.list, key_name),
      variable);
}

// Kubernetes and Docker links set these for each service, and the libraries' test brokers read
// BELFRYD_PATH.
bool IsOfOthers(std::string_view name) {
  return name.find("__") == std::string_view::npos &&
         (name == "BELFRYD_PATH" || name.ends_with("_PORT") ||
          name.find("_PORT_") != std::string_view::npos || name.ends_with("_SERVICE_HOST"));
}

// Empty: the variable is not meant for the broker.
std::string MeantVariable(const std::string& name) {
  const std::string upper = absl::AsciiStrToUpper(name);
  const std::string letters = WithoutUnderscores(upper.substr(upper.find('_') + 1));
  if (upper.starts_with(kVariablePrefix)) {
    std::string same = VariableWithLetters(letters);
    return same.empty() && !IsOfOthers(upper) ? NearestVariable(upper) : same;
  }
  // The variables of clients have no two underscores in a row.
  const bool lacks_d = upper.starts_with("BELFRY_") && upper.find("__") != std::string::npos;
  return lacks_d ? VariableWithLetters(letters) : "";
}

}  // namespace

std::vector<Variable> SettingsIn(std::span<const std::string> environment) {
  std::vector<Variable> variables;
  for (const std::string& entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kVariablePrefix) || equals == std::string::npos) continue;
    Variable variable{.name = entry.substr(0, equals), .value = entry.substr(equals + 1)};
    FindSetting(variable);
    if (variable.key != nullptr) variables.push_back(std::move(variable));
  }
  std::ranges::sort(variables, {}, [](const Variable& one) {
    return std::tuple(one.list == nullptr ? "" : one.list->name, one.element, one.name);
  });
  return variables;
}

Status RefuseRenamedVariables(std::span<const std::string> environment) {
  for (const std::string& entry : environment) {
    if (!entry.starts_with(kVariablePrefix) || !SettingsIn({&entry, 1}).empty()) continue;
    const std::string name = entry.substr(0, entry.find('='));
    const std::string now =
        absl::StrReplaceAll(absl::AsciiStrToUpper(name), {{"_GROUPS", "_ROLES"}});
    const std::string renamed = now + "=";
    if (now.contains("_ROLES") && !SettingsIn({&renamed, 1}).empty()) {
      return InvalidArgument(fmt::format("{} is now called {}", name, now));
    }
  }
  return {};
}

std::vector<std::string> UnknownVariables(std::span<const std::string> environment) {
  std::vector<std::string> warnings;
  for (const std::string& entry : environment) {
    const std::string name = entry.substr(0, entry.find('='));
    const std::string meant = SettingsIn({&entry, 1}).empty() ? MeantVariable(name) : "";
    if (meant.empty() || !RefuseRenamedVariables({&entry, 1}).ok()) continue;
    warnings.push_back(
        fmt::format("the variable {} names no setting and is ignored; the nearest known one is {}",
                    name, meant));
  }
  std::ranges::sort(warnings);
  return warnings;
}

}  // namespace belfry::config
