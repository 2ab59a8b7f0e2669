// SPDX-License-Identifier: Apache-2.0
//
// The topics that groups use (docs/use/consumer-groups.md), and the limits that brokers and workers
// share.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/topic/topic.h"

namespace belfry {

// Workers publish their requests to this hidden topic; see groups.proto.
inline constexpr std::string_view kGroupRequestsTopic = "$g";
// Followed by a node's id: other nodes pass on requests for the groups that it runs.
inline constexpr std::string_view kGroupHostPrefix = "$g.";
// The broker's own topics. In settings and groups, only filters that begin like this match them.
inline constexpr std::string_view kOwnTopicsPrefix = "belfry.";
// Followed by a group's name: its settings and positions, and its dead letters by default.
inline constexpr std::string_view kGroupStatePrefix = "belfry.group.";
inline constexpr std::string_view kDeadLetterPrefix = "belfry.dead.";

inline std::string GroupStateTopic(std::string_view group) {
  return std::string(kGroupStatePrefix).append(group);
}

// Also of a filter.
inline bool IsOwnTopic(std::string_view topic) { return topic.starts_with(kOwnTopicsPrefix); }
// The state or the dead letters of groups; also of a filter.
inline bool IsGroupTopic(std::string_view topic) {
  return IsOwnTopic(topic) &&
         (topic.starts_with(kGroupStatePrefix) || topic.starts_with(kDeadLetterPrefix));
}

inline Status ValidateGroupName(std::string_view name) {
  constexpr size_t kBytesMax = 128;
  if (!name.empty() && name.size() <= kBytesMax && IsPlainText(name) &&
      name.find_first_of("*> ") == std::string_view::npos) {
    return {};
  }
  return InvalidArgument(
      "invalid consumer group name; use 1 to 128 bytes of text without spaces, * or >");
}

// As much of a failure's reason as a dead letter keeps. The cut splits no UTF-8 character.
inline std::string_view ShortenReason(std::string_view reason) {
  constexpr size_t kBytesMax = 400;
  if (reason.size() <= kBytesMax) return reason;
  size_t end = kBytesMax;
  while (end > kBytesMax - 3 && (static_cast<unsigned char>(reason[end]) & 0xC0U) == 0x80) --end;
  return reason.substr(0, end);
}

}  // namespace belfry
