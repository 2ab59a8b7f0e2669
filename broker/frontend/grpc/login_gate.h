// SPDX-License-Identifier: Apache-2.0
//
// Finds out who calls before a method's handler is made: by the client's certificate, or by the
// metadata "authorization". The handler finds the caller in call.peer(), and asks for each topic.
// The gate asks again when the request arrives, and for as long as an Admin stream lasts.
//
//     call ─▶ login ─▶ what the method takes at least ─▶ handler
//               └─ a new password: checked elsewhere, and the call waits, unread
//
// Threads: called once, before the table serves.
#pragma once

#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/service_table.h"

namespace belfry::frontend::grpc {

// Of all methods that the table has by now. A method that is not listed in login_gate.cc is a bug
// (CHECK), so that none is served to everybody by mistake.
void AddLoginGate(rpc::ServiceTable& table, const ServiceContext& context);

// How a call ends that the authenticator has refused.
Status RefusedLogin(const Status& why);

}  // namespace belfry::frontend::grpc
