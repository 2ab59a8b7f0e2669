// SPDX-License-Identifier: Apache-2.0
//
// Counts the sockets of each channel on all reachable nodes. Other clients may also subscribe to a
// channel's topic, so sockets are counted under hidden names in the interest table, which the nodes
// share:
//
//     $wAPP            all sockets of the app          $wAPP.CHANNEL   those in the channel
//
// Threads: Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/broker.h"
#include "broker/frontend/pusher/apps.h"

namespace belfry::frontend::pusher {

// In both functions, an empty `channel` means all sockets of the app. `by` is 1 or -1.
void CountSocket(core::Broker& broker, const App& app, std::string_view channel, int32_t by);
uint32_t SocketsOf(const core::InterestTable& interest, const App& app, std::string_view channel);

// Returns the app's channels that have sockets, from one part of the interest table.
std::vector<std::string> OccupiedChannels(const core::InterestTable& interest, size_t part,
                                          const App& app);

}  // namespace belfry::frontend::pusher
