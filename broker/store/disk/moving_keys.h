// SPDX-License-Identifier: Apache-2.0
//
// Exports a moving log's idempotency keys while the log is in use. Keys are in the order of their
// hashes, so they go in passes. A pass has the keys of the messages since the previous pass began,
// and skips the table files that are older than that. The last pass, after the log is sealed,
// therefore takes about the same time however many keys there are.
//
// The new store keeps the progress (MovingPlace::copied_keys) in memory; without it, all keys are
// copied again.
//
// Threads: ExportKeys blocks, and may run on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/store/disk/moving_log.h"

namespace belfry::store {

// Adds the keys of the messages before `head`, until `rows` has `bytes_max`. Returns whether all
// have been added.
StatusOr<bool> ExportKeys(const MovingAround& around, const DiskTopic& topic, core::Offset head,
                          size_t bytes_max, MovingPlace& place, std::string& rows);

}  // namespace belfry::store
