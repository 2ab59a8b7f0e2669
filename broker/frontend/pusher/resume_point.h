// SPDX-License-Identifier: Apache-2.0
//
// The position from which a socket resumes a channel. pusher-resume.js keeps the last position that
// it received, and counts the events since then.
//
//     EPOCH-OFFSET           the next event
//     after:STORE-COMMIT,…   the topic had no log: resume with everything committed later
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/replay_start.h"

namespace belfry::frontend::pusher {

std::string PositionText(const core::Position& next);
std::string PositionText(const std::vector<core::StorePosition>& as_of);

// Returns the start `events_since` events after `position`, or nullopt if that is invalid.
std::optional<core::ReplayStart> StartAt(std::string_view position, uint64_t events_since,
                                         const std::string& topic);

}  // namespace belfry::frontend::pusher
