// SPDX-License-Identifier: Apache-2.0
//
// Finds values that are allowed, but cannot take effect beside the rest of the configuration.
// Version 0.6 starts with them, so they are warnings and not errors.
//
// Threads: pure function.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config.h"

namespace belfry::config {

// A sentence for each.
std::vector<std::string> IgnoredSettings(const Config& config);

}  // namespace belfry::config
