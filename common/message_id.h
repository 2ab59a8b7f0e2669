// SPDX-License-Identifier: Apache-2.0
//
// The place of a message in its log as one word, "EPOCH-OFFSET": the epoch in hexadecimal digits.
// For any Position with an `epoch` and an `offset`.
//
// Threads: pure functions.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace belfry {

template <class Position>
std::string MessageId(const Position& position) {
  // 16 and 20 digits at most.
  char text[40];
  char* const dash = std::to_chars(text, text + sizeof text, position.epoch, 16).ptr;
  *dash = '-';
  return std::string(text, std::to_chars(dash + 1, text + sizeof text, position.offset).ptr);
}

// Whether the text has the form TIME-OFFSET. Any other origin could complete the uid of another
// topic, because topics may contain slashes.
inline bool IsMessageOrigin(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const size_t dash = text.find_first_not_of(kDigits);
  return dash != 0 && dash != std::string_view::npos && text[dash] == '-' &&
         dash + 1 < text.size() &&
         text.find_first_not_of(kDigits, dash + 1) == std::string_view::npos;
}

// What no restore changes of a stored message, but for its topic: "TIME-OFFSET". `origin`: its
// first header belfry-origin, which has that of a message that was published again; empty: none.
inline std::string MessageOrigin(int64_t time_unix_us, uint64_t offset, std::string_view origin) {
  if (IsMessageOrigin(origin)) return std::string(origin);
  return std::to_string(time_unix_us) + '-' + std::to_string(offset);
}

// Unique for good.
inline std::string MessageUid(std::string_view topic, std::string_view origin) {
  return std::string(topic).append(1, '/').append(origin);
}

template <class Position>
std::optional<Position> ParseMessageId(std::string_view text) {
  Position position;
  const char* const end = text.data() + text.size();
  const auto epoch = std::from_chars(text.data(), end, position.epoch, 16);
  if (epoch.ec != std::errc() || epoch.ptr == end || *epoch.ptr != '-') return std::nullopt;
  const auto offset = std::from_chars(epoch.ptr + 1, end, position.offset);
  if (offset.ec != std::errc() || offset.ptr != end) return std::nullopt;
  return position;
}

}  // namespace belfry
