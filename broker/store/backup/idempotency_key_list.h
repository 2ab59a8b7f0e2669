// SPDX-License-Identifier: Apache-2.0
//
// Lists the idempotency keys of a backup for belfry restore --topic:
//
//     list = (topic "\n" offset "\n" wire::RestoredKey)*        the offset in decimal
//
// Threads: a function that blocks on the disk.
#pragma once

#include <ostream>
#include <string>

#include "broker/observability/logging.h"
#include "common/clock.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::store {

// Writes the keys of the matching topics whose window may still be open. Skips corrupt keys. No
// process may have the store in `directory` open.
Status ListIdempotencyKeys(const std::string& directory, FilterView filter, const Clock& clock,
                           observability::Log& log, std::ostream& list);

}  // namespace belfry::store
