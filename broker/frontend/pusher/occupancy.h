// SPDX-License-Identifier: Apache-2.0
//
// How many sockets each channel has, on all nodes that are reachable. Other clients may subscribe
// to a channel's topic, too, so sockets are counted under hidden names of their own in the interest
// table, which the nodes share:
//
//     $wAPP            all sockets of the app          $wAPP.CHANNEL   those in the channel
//
// Nodes of version 0.4 have no such counts. While one is linked, a topic's subscribers stand in.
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

// Without a channel, these two are about all sockets of the app. `by`: 1 or -1.
void CountSocket(core::Broker& broker, const App& app, std::string_view channel, int32_t by);
uint32_t SocketsOf(const core::InterestTable& interest, const App& app, std::string_view channel);

// The channels of the app that have sockets, in one of the interest table's parts.
std::vector<std::string> OccupiedChannels(const core::InterestTable& interest, size_t part,
                                          const App& app);

}  // namespace belfry::frontend::pusher
