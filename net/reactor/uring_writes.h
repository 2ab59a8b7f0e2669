// SPDX-License-Identifier: Apache-2.0
//
// A WriteBatch over io_uring. Only the broker has it, so that clients do not link liburing.
#pragma once

#include <memory>

#include "net/reactor/write_batch.h"

namespace belfry::reactor {

// Null: the kernel has no io_uring, or does not allow it.
std::unique_ptr<WriteBatch> OpenUringWrites();

}  // namespace belfry::reactor
