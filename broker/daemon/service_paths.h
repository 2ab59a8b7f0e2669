// SPDX-License-Identifier: Apache-2.0
//
// What the systemd units do to the paths of a configuration: they choose the working directory, and
// erase /tmp and /var/tmp.
//
// Threads: functions without state; they read directories.
#pragma once

#include <optional>
#include <string>

#include "broker/daemon/command_line.h"
#include "common/status.h"

namespace belfry::daemon {

// Returns the working directory of the service that the configuration file belongs to, judging by
// the file's path or by the user who runs this process.
std::optional<std::string> ServiceDirectory(const std::string& config_path);

// Fails if this is a systemd service, or a check of its configuration, and systemd erases
// `data_dir`.
Status CheckNotErased(const std::string& data_dir, const CommandLine& command_line);

// Returns a warning if `data_dir` is in a temporary directory, unless the whole broker is set up in
// that directory, as in a test.
std::optional<std::string> WarnIfTemporary(const std::string& data_dir,
                                           const CommandLine& command_line);

}  // namespace belfry::daemon
