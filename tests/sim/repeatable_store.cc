// SPDX-License-Identifier: Apache-2.0
//
// Linked into every simulation.
#include "broker/store/log/simulation_hooks.h"

namespace belfry::sim {

[[maybe_unused]] const bool kTopicsAreListedInOrder = store::list_topics_in_order = true;

}  // namespace belfry::sim
