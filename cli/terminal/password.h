// SPDX-License-Identifier: Apache-2.0
//
// The password of --user: the first line of a file or of standard input, or what is typed, unseen,
// on the terminal. It never stands on the command line, which others on the machine can read.
//
// Threads: Confined to the main thread, before others start: it waits for signals, too. Errors: the
// text says what to do. Ctrl-C while it is typed ends the process.
#pragma once

#include <string>

#include "cli/options/options.h"
#include "common/status.h"

namespace belfry::cli {

// Empty without a user.
StatusOr<std::string> ReadPassword(const GlobalOptions& global);

}  // namespace belfry::cli
