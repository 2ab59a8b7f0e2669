// SPDX-License-Identifier: Apache-2.0
//
// What the text of an option means: durations and sizes (common/quantity.h reads them), rates,
// addresses, topics, filters, and what a topic keeps. A unit is never guessed: a duration without
// one is refused.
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

// Longer than zero, and at most 10,000 days.
StatusOr<Duration> ParseDuration(std::string_view text);

StatusOr<uint64_t> ParseSize(std::string_view text);

// Messages a second, at least 1; "max" is an empty optional.
StatusOr<std::optional<uint64_t>> ParseRate(std::string_view text);

StatusOr<BrokerUrl> ParseBrokerUrl(const std::string& text);

struct TopicCount {
  std::string topic;
  uint64_t count = 0;
};
// Split at the last '=', because a topic may hold one.
StatusOr<TopicCount> ParseTopicCount(std::string_view text);

inline StatusOr<std::string> AsItIs(const std::string& text) { return text; }

// Not empty, as the value of a variable that is not set.
StatusOr<std::string> ParseFolder(const std::string& text);

// Neither empty nor with a colon, behind which the password stands on the wire.
StatusOr<std::string> ParseUser(const std::string& text);

// A topic may have such a name, but users who type it mean a filter.
bool LooksLikeFilter(std::string_view topic);
// One topic. What looks like a filter is refused unless `literal`; `instead` says what to do with a
// filter.
StatusOr<std::string> ParseTopic(const std::string& text, bool literal, std::string_view instead);
// Also one that only clients of the Redis listener know.
StatusOr<std::string> ParseShownTopic(const std::string& text, bool literal);
// A topic that leaves room for the name of a run behind it.
StatusOr<std::string> ParseTopicPrefix(const std::string& text);

StatusOr<std::string> ParseWildcard(const std::string& text);
// A wildcard filter without a wildcard becomes a literal one.
StatusOr<std::vector<Filter>> ParseFilters(const std::vector<std::string>& texts, FilterKind kind);

// KEY=VALUE each, split at the first '='; the key must not be empty.
StatusOr<std::vector<std::pair<std::string, std::string>>> ParseHeaders(
    const std::vector<std::string>& texts);

// The offset before which to end: "offset:100", or "100".
StatusOr<uint64_t> ParseEnd(std::string_view text);

// What a topic keeps; "none" is 0: no limit.
StatusOr<Duration> ParseRetainAge(std::string_view text);
StatusOr<uint64_t> ParseRetainBytes(std::string_view text);
StatusOr<uint64_t> ParseRetainMessages(std::string_view text);
StatusOr<uint64_t> ParseReplicas(std::string_view text);
StatusOr<uint32_t> ParseKeys(std::string_view text);

// What belfry put adds.
StatusOr<int64_t> ParseAddend(std::string_view text);
// The id of a value, which belfry get --json has.
StatusOr<Position> ParseValueId(std::string_view text);
StatusOr<Position> ParseBeforeId(std::string_view text);

// 16 hexadecimal digits.
StatusOr<std::string> ParseSessionId(const std::string& text);

// Of `top`, from one look to the next.
StatusOr<Duration> ParseInterval(std::string_view text);

// Of a benchmark's messages, which carry a time and a number.
StatusOr<uint64_t> ParsePayloadBytes(std::string_view text);

}  // namespace belfry::cli
