// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/positions_json.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <cstdint>
#include <vector>

#include "client-lib/src/json_reader.h"
#include "common/json_string.h"

namespace belfry::client {
namespace {

std::string JsonQuoted(std::string_view text) {
  std::string quoted;
  AppendJsonString(text, quoted);
  return quoted;
}

// Reads an object with an id and a number, such as {"epoch":"9f3c","offset":1000}.
bool ReadIdAndNumber(JsonReader& json, std::string_view id_name, uint64_t* id,
                     std::string_view number_name, uint64_t* number) {
  std::string digits;
  bool has_number = false;
  const bool read = json.Object([&](const std::string& name) {
    if (name == id_name) return json.String(&digits);
    if (name != number_name) return json.Skip();
    has_number = true;
    return json.Unsigned(number);
  });
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), *id, 16);
  return read && has_number && error == std::errc() && end == digits.data() + digits.size();
}

}  // namespace

std::string PositionsToJson(const Positions& positions) {
  std::vector<std::string> topics;
  topics.reserve(positions.topics.size());
  for (const auto& [topic, next] : positions.topics) {
    topics.push_back(fmt::format(R"({}:{{"epoch":"{:x}","offset":{}}})", JsonQuoted(topic),
                                 next.epoch, next.offset));
  }
  std::vector<std::string> stores;
  stores.reserve(positions.others_after.size());
  for (const StorePosition& after : positions.others_after) {
    stores.push_back(
        fmt::format(R"({{"store":"{:x}","sequence":{}}})", after.store, after.sequence));
  }
  return fmt::format(R"({{"topics":{{{}}},"othersFromEarliest":{},"after":[{}]}})",
                     fmt::join(topics, ","), positions.others_from_earliest,
                     fmt::join(stores, ","));
}

std::optional<Positions> PositionsFromJson(std::string_view text) {
  JsonReader json(text);
  Positions positions;
  const auto read_topic = [&](const std::string& topic) {
    Position& next = positions.topics[topic];
    return ReadIdAndNumber(json, "epoch", &next.epoch, "offset", &next.offset);
  };
  const auto read_store = [&] {
    StorePosition& after = positions.others_after.emplace_back();
    return ReadIdAndNumber(json, "store", &after.store, "sequence", &after.sequence);
  };
  bool has_topics = false;
  const bool read = json.Object([&](const std::string& name) {
    if (name == "othersFromEarliest") return json.Bool(&positions.others_from_earliest);
    if (name == "after") return json.Take("null") || json.Array(read_store);
    if (name != "topics") return json.Skip();
    has_topics = true;
    return json.Object(read_topic);
  });
  if (!read || !has_topics || !json.AtEnd()) return std::nullopt;
  return positions;
}

}  // namespace belfry::client
