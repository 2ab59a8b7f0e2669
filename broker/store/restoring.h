// SPDX-License-Identifier: Apache-2.0
//
// Completes a data directory into which a backup was copied, and checks it. A backup of a cluster
// has many stores, which become one:
//
//     parts              the stores that there have to be
//     groups/7/db  ─┐
//     nodes/a/db   ─┴─ log by log ─▶ store/db ─▶ each of its tables is read
//
// That of a single node has store/db already, and no `parts`. Topics have one copy afterwards,
// until the node starts in a cluster (restore_marker.h).
//
// Threads: a function; it blocks on the disk. Errors: as Status, saying what is missing or damaged;
// the directory is of no use then. Damaged messages are none: readers stop there.
#pragma once

#include <string>

#include "broker/observability/logging.h"
#include "broker/store/store_opening.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::store {

StatusOr<CheckedStore> CompleteRestore(const std::string& data_dir, const Clock& clock,
                                       observability::Log& log);

}  // namespace belfry::store
