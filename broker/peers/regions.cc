// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/regions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace belfry::peers {

std::map<std::string, RegionNodes> FarRegions(const std::string& own,
                                              const std::vector<cluster::PeerStatus>& peers) {
  std::map<std::string, RegionNodes> regions;
  for (const cluster::PeerStatus& peer : peers) {
    if (!cluster::IsFar(own, peer.region) || peer.left()) continue;
    ++regions[peer.region].known;
    if (peer.up()) ++regions[peer.region].up;
  }
  return regions;
}

std::string SpanProblem(const std::string& self, const std::string& own,
                        const std::vector<std::string>& keepers,
                        const std::vector<cluster::PeerStatus>& peers) {
  std::set<std::string> regions;
  const auto add = [&](const std::string& node_id, const std::string& region) {
    if (!region.empty() && std::ranges::count(keepers, node_id) != 0) regions.insert(region);
  };
  add(self, own);
  for (const cluster::PeerStatus& peer : peers) add(peer.node_id, peer.region);
  if (regions.size() < 2) return "";
  return fmt::format(
      "replay topics are stored in several regions ({}), so writes and elections wait for distant "
      "nodes; keep them in one region (belfry cluster add, belfry cluster remove)",
      fmt::join(regions, ", "));
}

}  // namespace belfry::peers
