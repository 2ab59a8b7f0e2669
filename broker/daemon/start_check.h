// SPDX-License-Identifier: Apache-2.0
//
// Finds, for `belfryd --check-config`, what would make a valid configuration fail at startup:
// problems with the files, directories and addresses that it names. The check creates and changes
// nothing, and does not disturb a running broker.
//
// Threads: functions without state; they read files. Errors: the same as at startup.
#pragma once

#include "broker/config/config.h"
#include "common/status.h"
#include "net/reactor/host_port.h"

namespace belfry::daemon {

// Without `has_working_directory`, systemd has yet to create the directory where relative paths
// start.
Status CheckStart(const config::Config& config, bool has_working_directory);

// Returns the errno of a trial bind to `address`, or 0 if the bind succeeds.
int BindError(const reactor::HostPort& address);

}  // namespace belfry::daemon
