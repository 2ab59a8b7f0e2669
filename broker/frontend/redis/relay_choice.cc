// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/relay_choice.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>

namespace belfry::frontend::redis {
namespace {

bool IsCandidate(const cluster::PeerStatus& peer) {
  return peer.up() && peer.can_relay && (peer.takes_clients || peer.relay.chosen);
}

bool Works(const cluster::PeerStatus& peer) { return IsCandidate(peer) && peer.relay.working; }

// The lowest is preferred.
auto RankOf(const RelayCandidate& node) {
  return std::tuple(!node.takes_clients, node.state.upstream_away, !node.state.chosen,
                    std::string_view(node.node_id));
}

std::optional<RelayCandidate> PreferredOf(std::span<const cluster::PeerStatus> peers) {
  std::optional<RelayCandidate> best;
  for (const cluster::PeerStatus& peer : peers) {
    if (!IsCandidate(peer)) continue;
    RelayCandidate next{peer.node_id, peer.takes_clients, peer.relay};
    if (!best || RankOf(next) < RankOf(*best)) best = std::move(next);
  }
  return best;
}

}  // namespace

bool ShouldRelay(const RelayCandidate& own, std::span<const cluster::PeerStatus> peers) {
  const std::optional<RelayCandidate> other = PreferredOf(peers);
  const bool is_preferred = !other || RankOf(own) < RankOf(*other);
  if (!own.state.chosen) return own.takes_clients && is_preferred;
  return is_preferred || (own.state.working && !other->state.working);
}

std::string OtherRelay(std::span<const cluster::PeerStatus> peers) {
  const auto working = std::ranges::find_if(peers, Works);
  if (working != peers.end()) return working->node_id;
  const std::optional<RelayCandidate> preferred = PreferredOf(peers);
  return preferred ? preferred->node_id : "";
}

bool OtherRelayWorks(std::span<const cluster::PeerStatus> peers) {
  // A relay stays subscribed while its connection hangs.
  return std::ranges::any_of(
      peers, [](const auto& one) { return Works(one) && !one.relay.upstream_away; });
}

bool HasSuccessor(std::span<const cluster::PeerStatus> peers) {
  const std::optional<RelayCandidate> next = PreferredOf(peers);
  return next && next->takes_clients && !next->state.upstream_away;
}

}  // namespace belfry::frontend::redis
