// SPDX-License-Identifier: Apache-2.0
//
// The network implementation of Transport: the call /belfry.v1.Broker/Session on a dedicated
// connection, on the client's event loop.
//
// Threads: as transport.h says; events come on the loop's thread.
#pragma once

#include <memory>

#include "client-lib/src/connection_options.h"
#include "client-lib/src/network_loop.h"
#include "client-lib/src/transport.h"

namespace belfry::client {

std::unique_ptr<Connector> MakeSessionConnector(
    std::shared_ptr<NetworkLoop> loop, std::shared_ptr<const ConnectionOptions> connections);

}  // namespace belfry::client
