// SPDX-License-Identifier: Apache-2.0
//
// How much of the machine this process takes: what the configuration says, within what there is.
//
// Threads: functions of what they read of the system; RaiseOpenFileLimit changes it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/config/config.h"

namespace belfry::daemon {

size_t ReactorCount(const config::Config& config);
// Of the machine, or of its control group if that has less.
size_t AvailableMemory();
size_t MemoryLimit(const config::Config& config);
// What limits.connections means.
inline constexpr uint64_t kLeastDefaultConnections = 10'000;
uint64_t WantedConnections(const config::Config& config);
// To what the configuration needs, as far as the system allows.
void RaiseOpenFileLimit(const config::Config& config);
// Of clients, within what the process may open.
uint64_t ConnectionsMax(const config::Config& config);

}  // namespace belfry::daemon
