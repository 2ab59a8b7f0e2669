// SPDX-License-Identifier: Apache-2.0
//
// Mercure's active subscriptions to a topic are the members of another topic. The protocol names
// them by paths, in tokens and in requests:
//
//     /.well-known/mercure/subscriptions/exact/rooms%2F1/SUBSCRIBER
//                                              └─▶ the topic mercure.subscriptions.rooms/1
//
// Threads: pure functions. Source: draft-dunglas-mercure, "Active Subscriptions".
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/topic/filter.h"

namespace belfry {

inline constexpr std::string_view kSubscriptionsPath = "/.well-known/mercure/subscriptions";
inline constexpr std::string_view kSubscriptionsTopics = "mercure.subscriptions.";

// The topics with the subscriptions that a path, or a URL pattern of paths, selects: one, or a glob
// for all. None: it is about something else, or selects only some subscribers of a topic.
std::optional<Filter> SubscriptionsAt(std::string_view path, bool is_pattern);

// One segment of a path: all but letters, digits and "-._~" become %XX.
std::string EncodePathSegment(std::string_view text);
// None: a '%' lacks its two digits.
std::optional<std::string> DecodePathSegment(std::string_view text);

}  // namespace belfry
