// SPDX-License-Identifier: Apache-2.0
//
// Answers queries about a node's clients and disk, from the node itself or from its peers. Each
// query visits the reactors in short steps.
//
// Threads: Inspect is called on reactor 0, and answers there. The others are called on the reactor
// `home` and answer there; the rules of ask_broker.h apply to `then`.
#pragma once

#include <functional>
#include <string>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/other_nodes.h"

namespace belfry::frontend::admin {

// Answers a question about sessions, subscriptions, holders, a delivery or the disk.
void Inspect(const NodeSources& sources, const peer::v1::LookQuestion& question,
             std::function<void(peer::v1::LookAnswer)> reply);

// Like AskNode, but `node_id` may be this node.
void InspectNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
                 const peer::v1::LookQuestion& question, cluster::Looks::Done then);
// Asks all nodes. This node's answer comes first.
void InspectAll(const NodeSources& sources, core::DestinationId home,
                const peer::v1::LookQuestion& question, std::function<void(OtherAnswers)> then);

}  // namespace belfry::frontend::admin
