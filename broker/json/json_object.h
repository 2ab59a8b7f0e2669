// SPDX-License-Identifier: Apache-2.0
//
// Reads untrusted JSON, in which any field may be missing or have the wrong type.
//
// Threads: pure functions. Fails: by returning no value; nothing here throws.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::json {

// Returns nullopt if the text is not a JSON object, or is nested deeper than kJsonDepthMax.
std::optional<nlohmann::json> ParseJsonObject(std::string_view text);

// Returns null if there is no such field.
const nlohmann::json* FieldOf(const nlohmann::json& object, std::string_view name);
// Returns an empty string if the field is missing or is not a string.
std::string TextOf(const nlohmann::json& object, std::string_view name);
// Returns nullopt if the value is not an array of strings.
std::optional<std::vector<std::string>> TextsOf(const nlohmann::json& value);

}  // namespace belfry::json
