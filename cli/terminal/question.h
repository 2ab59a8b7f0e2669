// SPDX-License-Identifier: Apache-2.0
//
// Asks on the terminal before something is lost for good.
//
// Threads: those that may use stdin.
#pragma once

#include <string>

#include "cli/options/options.h"

namespace belfry::cli {

// Somebody can read a question, and answer it. If not, the command ends with kCannotAsk.
bool CanAsk();
inline constexpr int kCannotAsk = 2;
// Asks "On SERVER, WHAT. Continue?" and waits for the answer; anything but yes is no.
bool Confirmed(const GlobalOptions& global, const std::string& what);

}  // namespace belfry::cli
