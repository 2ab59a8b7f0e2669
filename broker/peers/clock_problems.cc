// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/clock_problems.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

#include "common/quantity.h"

namespace belfry::peers {
namespace {

using cluster::PeerStatus;

constexpr std::string_view kCure =
    "synchronize the clocks of all nodes with chrony or systemd-timesyncd";

// Formats a skew such as "2h ahead of", rounded to the largest unit that fits at least twice.
std::string TextOf(Duration ahead) {
  Duration size = std::chrono::abs(ahead);
  for (const Duration unit :
       {Duration(std::chrono::hours(24)), Duration(std::chrono::hours(1)),
        Duration(std::chrono::minutes(1)), Duration(std::chrono::seconds(1))}) {
    if (size < 2 * unit) continue;
    size = (size + unit / 2) / unit * unit;
    break;
  }
  return fmt::format("{} {}", FormatDuration(size), ahead > Duration(0) ? "ahead of" : "behind");
}

bool Differs(const PeerStatus& peer) {
  return peer.up() && std::chrono::abs(peer.clock_ahead) > ClockProblems::kTolerated;
}

}  // namespace

ClockProblems FindClockProblems(const std::vector<PeerStatus>& peers) {
  ClockProblems problems{.peers = std::vector<std::string>(peers.size())};
  const auto up =
      std::count_if(peers.begin(), peers.end(), [](const PeerStatus& peer) { return peer.up(); });
  const auto different = std::count_if(peers.begin(), peers.end(), Differs);
  if (up > 1 && 2 * different > up) {
    const auto one = std::find_if(peers.begin(), peers.end(), Differs);
    problems.own = fmt::format("this node's clock is {} the clocks of most other nodes; {}",
                               TextOf(-one->clock_ahead), kCure);
    return problems;
  }
  for (size_t i = 0; i < peers.size(); ++i) {
    if (!Differs(peers[i])) continue;
    problems.peers[i] =
        fmt::format("its clock is {} this node's; {}", TextOf(peers[i].clock_ahead), kCure);
  }
  return problems;
}

}  // namespace belfry::peers
