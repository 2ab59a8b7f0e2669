// SPDX-License-Identifier: Apache-2.0
//
// Queries one or all other nodes of the cluster, in parallel, over the existing peer connections.
// Each node has one second to answer. A node that is unavailable is listed as missing.
//
// Threads: AskNode and AskOthers are called on the reactor `home` and answer there; the rules of
// ask_broker.h apply to `then`.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/core/node/destination.h"
#include "broker/frontend/admin/node_sources.h"

namespace belfry::frontend::admin {

struct OtherNodes {
  // The nodes that can be queried.
  std::vector<std::string> ids;
  std::vector<v1::MissingNode> missing;
};
OtherNodes OthersOf(const NodeSources& sources);

v1::MissingNode Silent(const std::string& node_id);

// Asks one other node. `then` gets null if the node does not answer.
void AskNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
             const peer::v1::LookQuestion& question, cluster::Looks::Done then);

struct OtherAnswers {
  // Each answer with the id of its node.
  std::vector<std::pair<std::string, peer::v1::LookAnswer>> answers;
  std::vector<v1::MissingNode> missing;
};
void AskOthers(const NodeSources& sources, core::DestinationId home,
               const peer::v1::LookQuestion& question, std::function<void(OtherAnswers)> then);

}  // namespace belfry::frontend::admin
