// SPDX-License-Identifier: Apache-2.0
//
// The address at which other nodes send clients to this one.
//
// Threads: may wait for the system's resolver.
#pragma once

#include "broker/config/config.h"
#include "net/reactor/host_port.h"

namespace belfry::daemon {

// advertise.grpc; or the host name in the node's certificate, if clients could not verify its
// address and the name is this node's alone; or where it listens.
reactor::HostPort AdvertisedAddress(const config::Config& config,
                                    const reactor::HostPort& listening);

}  // namespace belfry::daemon
