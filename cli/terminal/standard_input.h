// SPDX-License-Identifier: Apache-2.0
//
// Reads all of standard input as one message.
//
// Threads: Confined to the main thread. Errors: what is wrong, and what to do.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::cli {

inline constexpr std::string_view kCannotRead =
    "cannot read standard input; check that it is a readable file or pipe";

StatusOr<std::string> ReadStandardInput();

}  // namespace belfry::cli
