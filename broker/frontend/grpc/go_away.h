// SPDX-License-Identifier: Apache-2.0
//
// Where a client of this node may go instead.
//
// Threads: Thread-safe functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/frontend/grpc/service_context.h"
#include "common/error_code.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

// Adds the endpoint if this client can reach it.
void AddReachable(const std::string& endpoint, const rpc::PeerInfo& client,
                  google::protobuf::RepeatedPtrField<std::string>* out);

// `turn`: another one for each client, so that the next node does not get them all. `first`: the
// node that has the client's standby.
v1::ServerFrame GoAwayFrame(const ServiceContext& context, const rpc::PeerInfo& client,
                            ErrorCode reason, uint32_t after_ms, uint64_t turn,
                            const std::string& first = {});
// Sends a client to these nodes of its own region. None: it can reach none of them.
std::optional<v1::ServerFrame> GoHomeFrame(const std::vector<std::string>& nodes,
                                           const rpc::PeerInfo& client, uint64_t turn);

}  // namespace belfry::frontend::grpc
