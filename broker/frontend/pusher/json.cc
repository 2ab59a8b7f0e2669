// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/json.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json_string.h"

namespace belfry::frontend::pusher {

std::string Quote(std::string_view text) {
  std::string quoted;
  AppendJsonString(text, quoted);
  return quoted;
}

Fields::Fields(std::optional<json::JsonText> object) : is_object_(object && object->is_object()) {
  // More than any object of the protocol has.
  constexpr size_t kMembersMax = 64;
  if (!is_object_) return;
  object->ForEachMember([this](json::JsonText name, json::JsonText value) {
    members_.emplace_back(name.bytes().substr(1, name.bytes().size() - 2), value);
    return members_.size() < kMembersMax;
  });
}

Fields Fields::Parse(std::string_view text) {
  const StatusOr<json::JsonText> json = json::JsonText::Parse(text);
  return Fields(json.ok() ? std::optional(*json) : std::nullopt);
}

std::optional<json::JsonText> Fields::Find(std::string_view name) const {
  for (const auto& [each, value] : members_) {
    if (each == name && !value.is_null()) return value;
  }
  return std::nullopt;
}

std::string Fields::Text(std::string_view name) const {
  const std::optional<json::JsonText> value = Find(name);
  return value ? value->Text().value_or("") : "";
}

}  // namespace belfry::frontend::pusher
