// SPDX-License-Identifier: Apache-2.0
#include "broker/json/json_object.h"

#include <utility>

#include "broker/json/json_text.h"

namespace belfry::json {

std::optional<nlohmann::json> ParseJsonObject(std::string_view text) {
  if (!JsonText::Parse(text).ok()) return std::nullopt;
  nlohmann::json value = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!value.is_object()) return std::nullopt;
  return value;
}

const nlohmann::json* FieldOf(const nlohmann::json& object, std::string_view name) {
  const auto field = object.find(name);
  return field == object.end() ? nullptr : &*field;
}

std::string TextOf(const nlohmann::json& object, std::string_view name) {
  const nlohmann::json* const field = FieldOf(object, name);
  const auto* const text = field == nullptr ? nullptr : field->get_ptr<const std::string*>();
  return text == nullptr ? std::string() : *text;
}

std::optional<std::vector<std::string>> TextsOf(const nlohmann::json& value) {
  if (!value.is_array()) return std::nullopt;
  std::vector<std::string> texts;
  texts.reserve(value.size());
  for (const nlohmann::json& entry : value) {
    const auto* const text = entry.get_ptr<const std::string*>();
    if (text == nullptr) return std::nullopt;
    texts.push_back(*text);
  }
  return texts;
}

}  // namespace belfry::json
