// SPDX-License-Identifier: Apache-2.0
//
// Which topics a [[topics]] table selects, in its three spellings.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <string>
#include <string_view>

#include "broker/config/config.h"

namespace belfry::config {

// The text of a RuleFilter. `match` = "glob:a.*" is a wildcard filter, and remains one.
std::string FilterOfMatch(std::string_view match);
std::string FilterOf(const TopicRule& table);
TopicRule TableOf(std::string_view filter, const TopicSettings& settings);
// For messages: match = "orders.>".
std::string NameOf(const TopicRule& table);

}  // namespace belfry::config
