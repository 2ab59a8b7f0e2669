// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/cluster_metrics.h"

#include <chrono>
#include <string_view>
#include <vector>

#include "broker/peers/regions.h"

namespace belfry::peers {
namespace {

using cluster::CopiesStatus;
using cluster::PeerStatus;

double Seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// `value` of each peer.
template <class Value>
observability::MetricSamplesReader OfPeers(const ClusterHost& host, Value value) {
  return [&host, value] {
    std::vector<observability::MetricSample> samples;
    const auto view = host.view();
    for (const PeerStatus& peer : view->peers) {
      samples.push_back({{{"peer", peer.node_id}}, static_cast<double>(value(peer))});
    }
    return samples;
  };
}

// `value` of each node with copies of topics.
template <class Value>
observability::MetricSamplesReader OfCopies(const ClusterHost& host, Value value) {
  return [&host, value] {
    std::vector<observability::MetricSample> samples;
    const auto view = host.view();
    for (const auto& [node_id, copies] : view->copies) {
      samples.push_back({{{"node", node_id}}, static_cast<double>(value(copies))});
    }
    // No topic has copies.
    if (samples.empty()) samples.push_back({{{"node", host.node_id()}}, 0});
    return samples;
  };
}

// `value` of each peer in another region. Fly.io and others overwrite the label "region" with that
// of the scraped node, so "far_region" repeats it.
template <class Value>
observability::MetricSamplesReader OfFarPeers(const ClusterHost& host, Value value) {
  return [&host, value] {
    std::vector<observability::MetricSample> samples;
    const auto view = host.view();
    for (const PeerStatus& peer : view->peers) {
      if (!cluster::IsFar(host.region(), peer.region)) continue;
      samples.push_back(
          {{{"peer", peer.node_id}, {"region", peer.region}, {"far_region", peer.region}},
           static_cast<double>(value(peer))});
    }
    return samples;
  };
}

// `value` of each other region.
observability::MetricSamplesReader OfRegions(const ClusterHost& host, size_t RegionNodes::*value) {
  return [&host, value] {
    std::vector<observability::MetricSample> samples;
    for (const auto& [region, nodes] : FarRegions(host.region(), host.view()->peers)) {
      samples.push_back(
          {{{"region", region}, {"far_region", region}}, static_cast<double>(nodes.*value)});
    }
    return samples;
  };
}

}  // namespace

void AddClusterMetrics(observability::MetricsPage& page, const ClusterHost& host) {
  const auto gauge = [&](std::string_view name, std::string_view help, auto value) {
    page.AddGauges(name, help, OfPeers(host, value));
  };
  const auto counter = [&](std::string_view name, std::string_view help, auto value) {
    page.AddCounters(name, help, OfPeers(host, value));
  };
  gauge("belfry_cluster_link_up",
        "1 if the link to the peer is up in both directions, otherwise 0 (also after a planned "
        "stop).",
        [](const PeerStatus& peer) { return peer.up() ? 1 : 0; });
  counter("belfry_cluster_sent_total", "Messages sent to the peer.",
          [](const PeerStatus& peer) { return peer.sent; });
  counter("belfry_cluster_received_total", "Messages received from the peer.",
          [](const PeerStatus& peer) { return peer.received; });
  counter("belfry_cluster_lost_total",
          "Messages lost in transit to the peer. Its subscribers receive gaps.",
          [](const PeerStatus& peer) { return peer.lost; });
  gauge("belfry_cluster_queue_messages", "Messages queued for the peer.",
        [](const PeerStatus& peer) { return peer.queued; });
  gauge("belfry_cluster_queue_bytes", "Bytes queued for the peer.",
        [](const PeerStatus& peer) { return peer.queued_bytes; });
  gauge("belfry_cluster_unacknowledged", "Messages sent to the peer and not acknowledged yet.",
        [](const PeerStatus& peer) { return peer.unacknowledged; });
  gauge("belfry_cluster_round_trip_seconds", "Most recently measured round-trip time to the peer.",
        [](const PeerStatus& peer) { return Seconds(peer.round_trip); });
  gauge("belfry_cluster_clock_ahead_seconds",
        "Lower bound on how far the peer's clock is ahead of this node's clock; negative if it is "
        "behind.",
        [](const PeerStatus& peer) { return Seconds(peer.clock_ahead); });
  gauge(
      "belfry_cluster_small_packets",
      "1 if the node sends small packets to the peer because large packets are lost, otherwise 0.",
      [](const PeerStatus& peer) { return peer.packet_bytes != 0 ? 1 : 0; });
  gauge("belfry_cluster_interest_filters",
        "Distinct filters to which the peer's clients subscribe.",
        [](const PeerStatus& peer) { return peer.interest; });
  gauge("belfry_cluster_interest_lag_seconds",
        "How long this node's new subscriptions have been waiting for the peer's acknowledgement.",
        [](const PeerStatus& peer) { return Seconds(peer.interest_lag); });
  page.AddCounters(
      "belfry_session_moves_total",
      "Sessions that moved between nodes in a drain or a planned stop, and readers of consumer "
      "groups that moved with their shards. The result is whole, or a gap with its cause. The node "
      "that a session moves to counts it, if that node can be reached.",
      [&host] {
        std::vector<observability::MetricSample> samples;
        for (size_t i = 0; i < core::kMoveCauses.size(); ++i) {
          if (core::kMoveCauses.at(i).empty()) continue;
          samples.push_back({{{"result", i == 0 ? "whole" : "gap"},
                              {"cause", std::string(core::kMoveCauses.at(i))}},
                             static_cast<double>(host.moves().results.at(i))});
        }
        return samples;
      });
  page.AddGauges("belfry_region_nodes",
                 "Known nodes in another region, without those that have stopped as planned.",
                 OfRegions(host, &RegionNodes::known));
  page.AddGauges("belfry_region_nodes_up",
                 "Nodes in another region that are linked to this node; 0: the region is cut off.",
                 OfRegions(host, &RegionNodes::up));
  page.AddCounters(
      "belfry_region_uncompressed_bytes_total",
      "Bytes of messages and history sent into another region through the peer, before "
      "compression. A message counts once for each node that wants it.",
      OfFarPeers(host, [](const PeerStatus& peer) { return peer.compressed.before; }));
  page.AddCounters(
      "belfry_region_compressed_bytes_total",
      "Bytes of messages and history sent into another region through the peer, after compression.",
      OfFarPeers(host, [](const PeerStatus& peer) { return peer.compressed.after; }));
  page.AddGauges("belfry_copies_groups", "Shards of which the node is a member.",
                 OfCopies(host, [](const CopiesStatus& copies) { return copies.groups; }));
  page.AddGauges(
      "belfry_copies_missing",
      "Shards whose replica on the node is incomplete, because the node is unavailable or still "
      "catching up.",
      OfCopies(host, [](const CopiesStatus& copies) { return copies.groups - copies.whole; }));
  page.AddGauges("belfry_copies_leads", "Shards that the node leads.",
                 OfCopies(host, [](const CopiesStatus& copies) { return copies.leads; }));
}

}  // namespace belfry::peers
