// SPDX-License-Identifier: Apache-2.0
//
// Finds the shards that have lost too many members to elect a leader, from the reports of the
// surviving nodes.
//
// Threads: a pure function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"

namespace belfry::replicas {

struct LostGroups {
  using ByNode = std::map<std::string, std::vector<uint32_t>>;
  // The lost shards, by the node that has their newest replica.
  ByNode at{};
  // The lost shards of which no survivor has any entry. They can only restart without messages.
  ByNode empty{};
  // The nodes of the lost shards' missing members.
  std::set<std::string> missing{};
  // The number of shards in transition: quorum is lost but a survivor still knows a leader, or a
  // quorum exists but has no leader yet.
  size_t undecided = 0;
  size_t groups_in_all = 0;

  static size_t CountOf(const ByNode& groups);
};

// `remains` has the report of each surviving node, by node id.
LostGroups FindLostGroups(const std::map<std::string, peer::v1::Remains>& remains);

}  // namespace belfry::replicas
