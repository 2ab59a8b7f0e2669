// SPDX-License-Identifier: Apache-2.0
//
// Formats and parses message ids: a message's log position as one word, as the client libraries
// write it.
//
// Threads: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/core/message/position.h"
#include "common/message_id.h"

namespace belfry::core {

inline std::string IdOf(const Position& position) { return MessageId(position); }

inline std::optional<Position> ParseId(std::string_view text) {
  return ParseMessageId<Position>(text);
}

}  // namespace belfry::core
