// SPDX-License-Identifier: Apache-2.0
//
// Chooses the address to which other nodes redirect clients of this node.
//
// Threads: may wait for the system's resolver.
#pragma once

#include "broker/config/config.h"
#include "net/reactor/host_port.h"

namespace belfry::daemon {

// Returns advertise.grpc if it is set. Otherwise returns the host name in the node's certificate,
// if the certificate does not cover the address and the name belongs to this node alone. Otherwise
// returns the listening address, or port 0 for a Unix socket, to which no clients are redirected.
reactor::HostPort AdvertisedAddress(const config::Config& config,
                                    const reactor::HostPort& listening);

}  // namespace belfry::daemon
