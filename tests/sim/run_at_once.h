// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

namespace belfry::sim {

// A store::Executor without a thread.
inline void RunAtOnce(const std::function<void()>& work) { work(); }

}  // namespace belfry::sim
