// SPDX-License-Identifier: Apache-2.0
//
// Hooks for simulations (tests/sim), whose nodes are objects in one process and whose runs must be
// repeatable. The broker sets none of them.
//
// Threads: set before a simulation starts, or by its one running thread.
#pragma once

#include <functional>

namespace belfry::store {

// Called before FailStop ends the process; throws if only one simulated node is to end.
inline std::function<void()> end_process;

// Makes topic listings sorted, because a hash table's order differs from run to run.
inline bool list_topics_in_order = false;

}  // namespace belfry::store
