// SPDX-License-Identifier: Apache-2.0
//
// A WriteBatch over io_uring. Only the broker uses it, so that clients do not link liburing.
#pragma once

#include <memory>

#include "net/reactor/write_batch.h"

namespace belfry::reactor {

// Returns null if io_uring is unavailable or forbidden, or the kernel is older than Linux 5.12.
std::unique_ptr<WriteBatch> OpenUringWrites();

}  // namespace belfry::reactor
