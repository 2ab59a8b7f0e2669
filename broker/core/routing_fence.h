// SPDX-License-Identifier: Apache-2.0
//
// Waits for the records that are in flight between the threads of a node.
//
// Threads: Thread-safe.
#pragma once

#include <functional>

#include "broker/core/node/node.h"

namespace belfry::core {

// Calls `done` on reactor 0 when every record that the node's threads have routed or received from
// peers so far is in the sessions' lanes and in the links to `peers`. Records routed afterwards
// have at least the node's current cut number.
void AwaitRouted(Node& node, DestinationSet peers, std::function<void()> done);

}  // namespace belfry::core
