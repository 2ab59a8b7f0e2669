// SPDX-License-Identifier: Apache-2.0
//
// The defaults and the bounds of a group's settings.
//
// Threads: pure functions.
#pragma once

#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "common/status.h"

namespace belfry::groups {

// Returns settings with every field present.
v1::GroupSettings DefaultSettings(std::string_view group);
// Checks the fields that are present. Fails with INVALID_ARGUMENT.
Status ValidateSettings(const v1::GroupSettings& settings);

}  // namespace belfry::groups
