// SPDX-License-Identifier: Apache-2.0
//
// The last step of the belfry cluster add that reaches three storage nodes: it gives the topics
// three replicas, if the disks have room.
//
// Threads: Confined to the main thread.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cli/connection/admin.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cli {

// For a change of the default replication factor, which moves logs.
inline constexpr Duration kMovePatience = std::chrono::hours(24);

// Returns when the topics have moved. The error says how to finish the step later.
Status ReplicateOnto(const std::vector<std::string>& storage_nodes, Admin& admin,
                     Duration patience);

}  // namespace belfry::cli
