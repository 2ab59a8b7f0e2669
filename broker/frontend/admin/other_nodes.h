// SPDX-License-Identifier: Apache-2.0
//
// Questions to other nodes of the cluster, or one to all of them. They are asked at the same time,
// over the connections that stand anyway, and each has a second to answer. One that cannot be
// asked, because it is away or an older version, is missing from the answer, and named.
//
// Threads: AskNode and AskOthers are called on the reactor `home` and answer there; of `then` holds
// what ask_broker.h says.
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
  // Those that can be asked.
  std::vector<std::string> ids;
  std::vector<v1::MissingNode> missing;
};
OtherNodes OthersOf(const NodeSources& sources);

v1::MissingNode Silent(const std::string& node_id);
// It does not know the question.
v1::MissingNode Outdated(const std::string& node_id);

// One of them. `then` gets null if it does not answer.
void AskNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
             const peer::v1::LookQuestion& question, cluster::Looks::Done then);

struct OtherAnswers {
  // By node id.
  std::vector<std::pair<std::string, peer::v1::LookAnswer>> answers;
  std::vector<v1::MissingNode> missing;
};
void AskOthers(const NodeSources& sources, core::DestinationId home,
               const peer::v1::LookQuestion& question, std::function<void(OtherAnswers)> then);

}  // namespace belfry::frontend::admin
