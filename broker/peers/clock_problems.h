// SPDX-License-Identifier: Apache-2.0
//
// Decides from the measured skews (cluster/clock_comparison.h) whose clock to report as wrong. This
// node reports its own clock if it differs from most peers, and otherwise each peer that differs.
// With only two nodes, neither can tell which is wrong, so each reports the other.
//
// Threads: a pure function.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "broker/cluster/peer_status.h"

namespace belfry::peers {

struct ClockProblems {
  // The warning about this node's clock. Empty if there is none.
  std::string own{};
  // The warning about each peer, in the order of the input. Empty for a peer without one.
  std::vector<std::string> peers{};

  // Far above the few milliseconds by which NTP-synchronized clocks differ.
  static constexpr Duration kTolerated = std::chrono::seconds(5);
};

ClockProblems FindClockProblems(const std::vector<cluster::PeerStatus>& peers);

}  // namespace belfry::peers
