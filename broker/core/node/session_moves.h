// SPDX-License-Identifier: Apache-2.0
//
// The state of session moves between nodes, shared by a node's reactors and its mesh.
//
// Threads: Thread-safe, but for `mover`, which is Confined to reactor 0.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace belfry::core {

// The values match those of peer::v1::EndedMove.
enum class MoveResult : uint8_t {
  kWhole,
  // With the results from here to kLateSubscription, the client gets a gap.
  kNoTarget,
  kNodeUnreachable = 3,
  kLimit,
  kSlowClient,
  kLoss,
  kNotClaimed,
  kLateSubscription,
  // The session has ended by itself, or waits for another attempt. Not counted.
  kCancelled,
};
// The metric labels, by the value of MoveResult. The value 2 is unused.
inline constexpr std::array<std::string_view, 9> kMoveCauses = {
    "none",        "no_target",        "", "node_unreachable", "limit", "slow_client", "loss",
    "not_claimed", "late_subscription"};

struct EndedMove;

// Runs the steps of a move that involve other nodes. broker/cluster implements it.
class SessionMover {
 public:
  virtual void OnMovesDue() = 0;
  virtual void OnMoveEnded(EndedMove move) = 0;

 protected:
  ~SessionMover() = default;
};

struct SessionMoves {
  void Count(MoveResult result) {
    if (result != MoveResult::kCancelled) ++results.at(static_cast<size_t>(result));
  }

  // Null if the node is not in a cluster.
  SessionMover* mover = nullptr;
  // Whether any peer is connected, and whether any peer accepts clients.
  std::atomic<bool> has_peers{false};
  std::atomic<bool> has_targets{false};
  // Moves from this node that have not ended, or whose targets have not been told so.
  std::atomic<size_t> outgoing{0};
  // The number of standby sessions, and of claimed sessions that still hold their messages back.
  std::atomic<size_t> standbys{0};
  std::atomic<size_t> arriving{0};
  std::array<std::atomic<uint64_t>, kMoveCauses.size()> results{};
};

}  // namespace belfry::core
