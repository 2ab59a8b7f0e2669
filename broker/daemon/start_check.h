// SPDX-License-Identifier: Apache-2.0
//
// For `belfryd --check-config`: what a start would refuse although the configuration is right by
// itself, because of the files, folders and addresses that it names. Nothing is made or changed,
// and a broker that is running is not disturbed.
//
// Threads: a function without state; it reads files. Errors: those of the start.
#pragma once

#include "broker/config/config.h"
#include "common/status.h"
#include "net/reactor/host_port.h"

namespace belfry::daemon {

Status CheckStart(const config::Config& config);

// The errno that listening there would meet. 0: none.
int BindError(const reactor::HostPort& address);

}  // namespace belfry::daemon
