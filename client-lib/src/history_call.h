// SPDX-License-Identifier: Apache-2.0
//
// The network implementation of Fetcher: calls /belfry.v1.Broker/Fetch on a connection that no
// other call uses meanwhile (fetch_connection.h). One batch is handed over at a time; HTTP/2 flow
// control holds back the rest.
//
// Threads: as fetch_call.h says; the connection lives on the client's event loop, or, for a fetch
// from inside a callback on that loop, on one of its own. Errors: a gRPC status becomes an Error.
#pragma once

#include <memory>

#include "client-lib/src/connection_options.h"
#include "client-lib/src/fetch_call.h"
#include "client-lib/src/login_caller.h"
#include "client-lib/src/network_loop.h"

namespace belfry::client {

// `login` may be null.
std::unique_ptr<Fetcher> MakeFetcher(std::shared_ptr<NetworkLoop> loop,
                                     std::shared_ptr<const ConnectionOptions> connections,
                                     std::shared_ptr<LoginCaller> login);

}  // namespace belfry::client
