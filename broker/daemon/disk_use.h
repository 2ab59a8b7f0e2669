// SPDX-License-Identifier: Apache-2.0
//
// Measures the disk space that the files of a data directory use, by purpose.
//
// Threads: Thread-safe; it blocks on the disk.
#pragma once

#include <string>

#include "belfry/v1/admin.pb.h"

namespace belfry::daemon {

v1::NodeDiskUse MeasureDataDir(const std::string& data_dir, uint64_t free_min = 0);

}  // namespace belfry::daemon
