// SPDX-License-Identifier: Apache-2.0
//
// JSON from outside: any field may be missing, or of another type than it should be.
//
// Threads: pure functions. Fails: no value; nothing here throws.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::json {

// None: the text is not a JSON object, or is nested deeper than kJsonDepthMax.
std::optional<nlohmann::json> ParseJsonObject(std::string_view text);

// Null if there is no such field.
const nlohmann::json* FieldOf(const nlohmann::json& object, std::string_view name);
// Empty if there is no such field, or it is not a string.
std::string TextOf(const nlohmann::json& object, std::string_view name);
// None: the value is not a list of strings.
std::optional<std::vector<std::string>> TextsOf(const nlohmann::json& value);

}  // namespace belfry::json
