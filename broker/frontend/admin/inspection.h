// SPDX-License-Identifier: Apache-2.0
//
// A node's answers about its clients and its disk, which it gives to itself as it does to other
// nodes. Each visits the reactors in short steps.
//
// Threads: Inspect is called on reactor 0, and answers there. The others are called on the reactor
// `home` and answer there; of `then` holds what ask_broker.h says.
#pragma once

#include <functional>
#include <string>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/other_nodes.h"

namespace belfry::frontend::admin {

// For questions about sessions, subscriptions, holders, a delivery and the disk.
void Inspect(const NodeSources& sources, const peer::v1::LookQuestion& question,
             std::function<void(peer::v1::LookAnswer)> reply);

// As AskNode, but it may be this node.
void InspectNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
                 const peer::v1::LookQuestion& question, cluster::Looks::Done then);
// This node's answer comes first. Nodes that do not know the question are missing.
void InspectAll(const NodeSources& sources, core::DestinationId home,
                const peer::v1::LookQuestion& question, std::function<void(OtherAnswers)> then);

}  // namespace belfry::frontend::admin
