// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

namespace belfry::test {

// A store::Executor without a thread.
inline void RunAtOnce(const std::function<void()>& work) { work(); }

}  // namespace belfry::test
