// SPDX-License-Identifier: Apache-2.0
//
// Parses option values: durations and sizes (through common/quantity.h), rates, addresses, topics,
// filters and retention limits. Units are never guessed: a duration without a unit is rejected.
//
// Threads: pure functions. Errors: INVALID_ARGUMENT with a text that says what is wrong and what to
// write.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/position.h"
#include "common/broker_url.h"
#include "common/clock.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::cli {

// Accepts a positive duration of at most 10,000 days.
StatusOr<Duration> ParseDuration(std::string_view text);

StatusOr<uint64_t> ParseSize(std::string_view text);

// Parses messages per second, at least 1. Returns nullopt for "max".
StatusOr<std::optional<uint64_t>> ParseRate(std::string_view text);

StatusOr<BrokerUrl> ParseBrokerUrl(const std::string& text);

struct TopicCount {
  std::string topic;
  uint64_t count = 0;
};
// Splits TOPIC=N at the last '=', because a topic may contain that character.
StatusOr<TopicCount> ParseTopicCount(std::string_view text);

inline StatusOr<std::string> AsItIs(const std::string& text) { return text; }

// Rejects an empty name, which usually comes from an unset shell variable.
StatusOr<std::string> ParseFolder(const std::string& text);

// Rejects a name that is empty or contains a colon, which precedes the password on the wire.
StatusOr<std::string> ParseUser(const std::string& text);

// Returns true if a segment is * or >. A topic may have such a name, but users who type it mean a
// filter.
bool LooksLikeFilter(std::string_view topic);
// Parses one topic. Rejects a name that looks like a filter unless `literal` is set. `instead` is
// the error's advice on what to do with a filter.
StatusOr<std::string> ParseTopic(const std::string& text, bool literal, std::string_view instead);
// Like ParseTopic, but also accepts a hidden topic, such as one that only Redis clients use.
StatusOr<std::string> ParseShownTopic(const std::string& text, bool literal);
// Parses a topic that leaves room for a benchmark run's suffix.
StatusOr<std::string> ParseTopicPrefix(const std::string& text);

StatusOr<std::string> ParseWildcard(const std::string& text);
// A wildcard filter without a wildcard becomes a literal one.
StatusOr<std::vector<Filter>> ParseFilters(const std::vector<std::string>& texts, FilterKind kind);

// Splits each KEY=VALUE at the first '='. The key must not be empty.
StatusOr<std::vector<std::pair<std::string, std::string>>> ParseHeaders(
    const std::vector<std::string>& texts);

// Parses the offset to stop before: "offset:100" or "100".
StatusOr<uint64_t> ParseEnd(std::string_view text);

// These parse topic settings. "none" yields 0, which for retention means no limit.
StatusOr<Duration> ParseRetainAge(std::string_view text);
StatusOr<uint64_t> ParseRetainBytes(std::string_view text);
StatusOr<uint64_t> ParseRetainMessages(std::string_view text);
StatusOr<uint64_t> ParseReplicas(std::string_view text);
StatusOr<uint32_t> ParseKeys(std::string_view text);

// Parses the value of belfry put --add.
StatusOr<int64_t> ParseAddend(std::string_view text);
// Parses an entry's id, as printed by belfry get --json.
StatusOr<Position> ParseValueId(std::string_view text);
StatusOr<Position> ParseBeforeId(std::string_view text);

// Accepts 16 lowercase hexadecimal digits.
StatusOr<std::string> ParseSessionId(const std::string& text);

// Parses the refresh interval of belfry top.
StatusOr<Duration> ParseInterval(std::string_view text);

// Parses the size of a benchmark's messages, which must have room for a timestamp and a number.
StatusOr<uint64_t> ParsePayloadBytes(std::string_view text);

}  // namespace belfry::cli
