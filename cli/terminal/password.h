// SPDX-License-Identifier: Apache-2.0
//
// Reads the password for --user from the first line of a file or of standard input, or from the
// terminal without echo. There is no --password option, because other users of the machine can
// read the command line. A password in the broker URL is used as it is.
//
// Threads: Confined to the main thread, before others start, because it also waits for signals.
// Errors: the text says what to do. Ctrl-C at the prompt ends the process.
#pragma once

#include <string>

#include "cli/options/options.h"
#include "common/status.h"

namespace belfry::cli {

// Returns an empty string if no user is given.
StatusOr<std::string> ReadPassword(const GlobalOptions& global);

}  // namespace belfry::cli
