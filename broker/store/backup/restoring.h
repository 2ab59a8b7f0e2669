// SPDX-License-Identifier: Apache-2.0
//
// Completes and verifies a data directory into which a backup was copied. A cluster's backup has
// many stores, which are merged into one:
//
//     parts              lists the stores that must be present
//     groups/7/db  ─┐
//     nodes/a/db   ─┴─ log by log ─▶ store/db ─▶ every table file is verified
//     group-state        replaces the state of consumer groups (group_state_file.h)
//
// A single node's backup already has store/db, and no `parts`. A copy of a data directory also has
// its tip, as store/copied-tip, which the store must reach. Afterwards each topic has one
// replica, until the node starts in a cluster (restore_marker.h).
//
// Threads: a function that blocks on the disk. Errors: the Status says what is missing or corrupt,
// and the directory is then unusable. Corrupt messages do not fail the restore; they are reported
// in CheckedStore::damage, and readers stop at them.
#pragma once

#include <string>

#include "broker/observability/logging.h"
#include "broker/store/disk/store_opening.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::store {

StatusOr<CheckedStore> CompleteRestore(const std::string& data_dir, const Clock& clock,
                                       observability::Log& log);

}  // namespace belfry::store
