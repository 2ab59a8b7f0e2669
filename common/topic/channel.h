// SPDX-License-Identifier: Apache-2.0
//
// Redis's channels among our topics. Redis takes any bytes for a name, and has a second namespace,
// of shard channels; the gRPC door takes only some texts for topics, and none that begins with '$'.
//
//     channel                                         topic
//     town.square      (what that door takes, too)    town.square      one and the same thing
//     $x, "a\nb", ""   (any other bytes)              $c$x, $ca\nb, $c
//     shard channel x                                 $sx
//
// So a topic says by itself who can know it. One that begins with '$' is *hidden*: no session of
// the gRPC door names it or gets its messages, wildcards and globs included. client_topics.h has
// the exceptions.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/topic/topic.h"

namespace belfry {

inline constexpr std::string_view kChannelMark = "$c";
inline constexpr std::string_view kShardMark = "$s";
// Not topics, but counts of WebSockets that travel as interest (frontend/pusher/occupancy.h).
inline constexpr std::string_view kSocketCountMark = "$w";

inline bool IsHidden(std::string_view topic) { return !topic.empty() && topic.front() == '$'; }

// What a node can be asked about: hidden ones, too, as far as they are text.
inline Status ValidateShownTopic(std::string_view topic, size_t max_bytes) {
  const bool marked = topic.starts_with(kChannelMark) || topic.starts_with(kShardMark);
  return marked ? ValidateTopic(topic.substr(1), max_bytes + 1) : ValidateTopic(topic, max_bytes);
}

// The view is of `name` or of *room.
inline std::string_view TopicOfChannel(std::string_view name, std::string* room) {
  if (IsDoorTopic(name)) return name;
  room->assign(kChannelMark).append(name);
  return *room;
}
inline std::string_view TopicOfShardChannel(std::string_view name, std::string* room) {
  room->assign(kShardMark).append(name);
  return *room;
}

// None: it is a shard channel's, or a client's own.
inline std::optional<std::string_view> ChannelOf(std::string_view topic) {
  if (!IsHidden(topic)) return topic;
  if (!topic.starts_with(kChannelMark)) return std::nullopt;
  return topic.substr(kChannelMark.size());
}

}  // namespace belfry
