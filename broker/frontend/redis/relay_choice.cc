// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/relay_choice.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <tuple>

namespace belfry::frontend::redis {
namespace {

bool IsCandidate(const cluster::PeerStatus& peer) {
  return peer.up() && peer.can_relay && (peer.takes_clients || (peer.relay && peer.relay->chosen));
}

bool Works(const cluster::PeerStatus& peer) {
  return IsCandidate(peer) && peer.relay && peer.relay->working;
}

// Releases up to 0.4 go by IDs alone, so all nodes do while there is such a candidate.
bool GoesByIds(std::span<const cluster::PeerStatus> peers) {
  return std::ranges::any_of(peers, [](const auto& one) { return IsCandidate(one) && !one.relay; });
}

// The lowest is preferred.
auto RankOf(const RelayCandidate& node, bool by_ids) {
  const cluster::RelayState state = by_ids ? cluster::RelayState() : node.state;
  return std::tuple(!node.takes_clients, state.upstream_away, !state.chosen,
                    std::string_view(node.node_id));
}

std::optional<RelayCandidate> PreferredOf(std::span<const cluster::PeerStatus> peers) {
  const bool by_ids = GoesByIds(peers);
  std::optional<RelayCandidate> best;
  for (const cluster::PeerStatus& peer : peers) {
    if (!IsCandidate(peer)) continue;
    RelayCandidate next{peer.node_id, peer.takes_clients,
                        peer.relay.value_or(cluster::RelayState())};
    if (!best || RankOf(next, by_ids) < RankOf(*best, by_ids)) best = std::move(next);
  }
  return best;
}

}  // namespace

bool ShouldRelay(const RelayCandidate& own, std::span<const cluster::PeerStatus> peers) {
  const bool by_ids = GoesByIds(peers);
  const std::optional<RelayCandidate> other = PreferredOf(peers);
  const bool is_preferred = !other || RankOf(own, by_ids) < RankOf(*other, by_ids);
  if (by_ids || !own.state.chosen) return own.takes_clients && is_preferred;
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
      peers, [](const auto& one) { return Works(one) && !one.relay->upstream_away; });
}

bool HasSuccessor(std::span<const cluster::PeerStatus> peers) {
  const std::optional<RelayCandidate> next = PreferredOf(peers);
  return next && next->takes_clients && !next->state.upstream_away;
}

}  // namespace belfry::frontend::redis
