// SPDX-License-Identifier: Apache-2.0
//
// What a simulation (tests/sim) changes in the store, whose nodes are objects of one process and
// whose runs must repeat. The broker sets none of these.
//
// Threads: set before a simulation starts, or by its one running thread.
#pragma once

#include <functional>

namespace belfry::store {

// Called before FailStop ends the process; throws if only one simulated node is to end.
inline std::function<void()> end_process;

// The order of a hash table differs from run to run.
inline bool list_topics_in_order = false;

}  // namespace belfry::store
