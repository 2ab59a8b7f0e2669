// SPDX-License-Identifier: Apache-2.0
//
// Parses `from`, the start position of a stream or a fetch: now, earliest, state, last:N,
// last-matching:N, offset:N, time:RFC3339 or age:DUR. The command line's --from uses the same
// words.
//
// Threads: called on the broker's reactor. Errors: INVALID_ARGUMENT lists the valid forms.
#pragma once

#include <string_view>

#include "broker/core/broker.h"
#include "broker/core/replay/replay_start.h"
#include "common/status.h"

namespace belfry::frontend::web {

StatusOr<core::ReplayStart> ParseStart(std::string_view text, const core::Broker& broker);

}  // namespace belfry::frontend::web
