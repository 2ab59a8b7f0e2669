// SPDX-License-Identifier: Apache-2.0
//
// Asks for the busiest publishers, for belfry publishers and belfry topic show.
//
// Threads: Confined to the main thread.
#pragma once

#include "cli/connection/admin.h"

namespace belfry::cli {

// If the command names a topic, waits until the nodes have counted its publishers for a second.
StatusOr<v1::ListPublishersResponse> CountPublishers(Admin& admin, const PublishersCommand& command,
                                                     Duration patience);

}  // namespace belfry::cli
