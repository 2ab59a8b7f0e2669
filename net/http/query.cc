// SPDX-License-Identifier: Apache-2.0
#include "net/http/query.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/percent_encoding.h"

namespace belfry::http {
StatusOr<std::string> DecodeUrl(std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '+', ' ');
  size_t stray_at = 0;
  std::string decoded = PercentDecode(spaced, &stray_at);
  if (stray_at == std::string::npos) return decoded;
  return InvalidArgument(fmt::format(
      "'%' at byte {} of the parameters is not followed by two hexadecimal digits", stray_at));
}

StatusOr<Query> Query::Parse(std::string_view text) {
  Query query;
  while (!text.empty()) {
    const std::string_view pair = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(text.size(), pair.size() + 1));
    if (pair.empty()) continue;
    if (query.parameters_.size() == kParametersMax) {
      return MakeStatus(StatusCode::kOutOfRange,
                        fmt::format("a request has at most {} parameters", kParametersMax));
    }
    const size_t equals = std::min(pair.find('='), pair.size());
    auto name = DecodeUrl(pair.substr(0, equals));
    if (!name.ok()) return name.status();
    auto value = DecodeUrl(pair.substr(std::min(pair.size(), equals + 1)));
    if (!value.ok()) return value.status();
    query.parameters_.emplace_back(*std::move(name), *std::move(value));
  }
  return query;
}

std::optional<std::string_view> Query::Find(std::string_view name) const {
  const auto found = std::find_if(parameters_.begin(), parameters_.end(),
                                  [name](const auto& each) { return each.first == name; });
  if (found == parameters_.end()) return std::nullopt;
  return found->second;
}

std::vector<std::string_view> Query::All(std::string_view name) const {
  std::vector<std::string_view> values;
  for (const auto& [each, value] : parameters_) {
    if (each == name) values.push_back(value);
  }
  return values;
}

Status Query::Check(std::string_view reader, Names repeated, Names single) const {
  const auto has = [](Names names, std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  for (const auto& [name, value] : parameters_) {
    if (has(repeated, name)) continue;
    if (!has(single, name)) {
      std::vector<std::string_view> known = repeated;
      known.insert(known.end(), single);
      return InvalidArgument(fmt::format("{} has no parameter \"{}\"; it has {}", reader, name,
                                         fmt::join(known, ", ")));
    }
    if (const size_t count = All(name).size(); count > 1) {
      return InvalidArgument(
          fmt::format("{} takes one {}, not {}; leave out the others", reader, name, count));
    }
  }
  return {};
}

}  // namespace belfry::http
