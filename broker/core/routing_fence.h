// SPDX-License-Identifier: Apache-2.0
//
// Waits for the records that are on their way between the threads of a node.
//
// Threads: Thread-safe.
#pragma once

#include <functional>

#include "broker/core/node/node.h"

namespace belfry::core {

// Calls `done` on reactor 0 when all that the node's threads have routed so far, or received from
// peers, is in the lanes of its sessions and in the links to `peers`. What they route afterwards
// has at least the node's present cut number.
void AwaitRouted(Node& node, DestinationSet peers, std::function<void()> done);

}  // namespace belfry::core
