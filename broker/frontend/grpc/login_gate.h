// SPDX-License-Identifier: Apache-2.0
//
// Authenticates each call before its handler is created, by the client's certificate or the
// metadata "authorization". The handler finds the caller in call.peer(), and checks permissions per
// topic. The gate checks again when the request arrives, and for as long as an Admin stream lasts.
//
//     call ─▶ login ─▶ the method's minimum permission ─▶ handler
//               └─ a new password: checked elsewhere, and the call waits, unread
//
// Threads: called once, before the table serves.
#pragma once

#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

// Puts the gate in front of every method that is already in the table. A method that is not listed
// in login_gate.cc fails a CHECK, so that none is served without authentication by mistake.
void AddLoginGate(rpc::ServiceTable& table, const ServiceContext& context);

// Returns the status for a call that the authenticator has refused.
Status RefusedLogin(const Status& why);

}  // namespace belfry::frontend::grpc
