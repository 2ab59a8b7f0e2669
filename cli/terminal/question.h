// SPDX-License-Identifier: Apache-2.0
//
// Asks for confirmation on the terminal before data is lost for good.
//
// Threads: any thread that may use stdin.
#pragma once

#include <string>

#include "cli/options/options.h"

namespace belfry::cli {

// Returns true if there is a terminal to confirm on. Without one, the command exits with
// kCannotAsk.
bool CanAsk();
inline constexpr int kCannotAsk = 2;
// Asks "On SERVER, WHAT. Continue?" and waits for the answer; anything but yes is no.
bool Confirmed(const GlobalOptions& global, const std::string& what);

}  // namespace belfry::cli
