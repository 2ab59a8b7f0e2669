// SPDX-License-Identifier: Apache-2.0
//
// Lets a handler on one reactor serve a call whose connection stays on another, because the
// connection carries other calls too. Messages are copied and posted in both directions.
//
//     Call ─▶ near handler ═ Post ═▶ far Call ─▶ handler
//
// Each direction has at most about kHighWaterBytes in flight, so back-pressure passes through. The
// far Call has the peer and the deadline of the real call, and the metadata given to RelayCall. The
// far Call cannot move to another reactor.
//
// Threads: each end is Confined to its reactor. Ownership: the far end is destroyed on its reactor,
// after the near handler has closed or is gone. Both reactors run until then.
#pragma once

#include <memory>

#include "net/reactor/reactor.h"
#include "net/rpc/call.h"
#include "net/rpc/metadata.h"

namespace belfry::rpc {

// Returns the handler that must receive all further callbacks of `call`. `make_handler` runs on
// `target`.
std::unique_ptr<CallHandler> RelayCall(Call& call, reactor::Reactor& target,
                                       HandlerFactory make_handler, Metadata metadata = {});

}  // namespace belfry::rpc
