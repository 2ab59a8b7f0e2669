// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/json.h"

#include <fmt/format.h>

#include <algorithm>

namespace belfry::frontend::pusher {

void AppendQuoted(std::string_view text, std::string& to) {
  const auto needs_escape = [](char c) {
    return c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ';
  };
  to += '"';
  for (const auto* next = text.begin();; ++next) {
    const auto* const plain = std::exchange(next, std::find_if(next, text.end(), needs_escape));
    to.append(plain, next);
    if (next == text.end()) break;
    if (*next == '"' || *next == '\\') {
      to.append({'\\', *next});
    } else {
      to += fmt::format("\\u{:04x}", static_cast<unsigned char>(*next));
    }
  }
  to += '"';
}

std::string Quote(std::string_view text) {
  std::string quoted;
  AppendQuoted(text, quoted);
  return quoted;
}

Fields::Fields(std::optional<auth::JsonText> object) : is_object_(object && object->is_object()) {
  // More than any object of the protocol has.
  constexpr size_t kMembersMax = 64;
  if (!is_object_) return;
  object->ForEachMember([this](auth::JsonText name, auth::JsonText value) {
    members_.emplace_back(name.bytes().substr(1, name.bytes().size() - 2), value);
    return members_.size() < kMembersMax;
  });
}

Fields Fields::Parse(std::string_view text) {
  const StatusOr<auth::JsonText> json = auth::JsonText::Parse(text);
  return Fields(json.ok() ? std::optional(*json) : std::nullopt);
}

std::optional<auth::JsonText> Fields::Find(std::string_view name) const {
  for (const auto& [each, value] : members_) {
    if (each == name && !value.is_null()) return value;
  }
  return std::nullopt;
}

std::string Fields::Text(std::string_view name) const {
  const std::optional<auth::JsonText> value = Find(name);
  return value ? value->Text().value_or("") : "";
}

}  // namespace belfry::frontend::pusher
