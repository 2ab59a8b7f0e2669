// SPDX-License-Identifier: Apache-2.0
//
// Some nodes with their meshes on a fake network, all driven by hand: time passes and messages
// arrive only when the test says so.
//
// Threads: Confined to the test.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/mesh.h"
#include "tests/support/fake_peer_network.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_sink.h"

namespace belfry::test {

class HandDrivenCluster {
 public:
  // A subscriber, or a publisher, or both.
  struct Client {
    Client(core::Broker& broker, bool delivers_early = false)
        : session(broker.session_host(), sink, {.delivers_early = delivers_early}) {}

    void Subscribe(uint32_t id, FilterView filter) {
      session.Subscribe(id, filter, core::OverflowPolicy::kDropOldest);
    }
    RecordingSink sink;
    core::Session session;
  };

  // What a test gives nodes besides, as logs.
  struct Extension {
    virtual ~Extension() = default;
    // Goes on with what it has to do. False: there was nothing.
    virtual bool Run() = 0;
  };

  struct Node {
    Node(HandDrivenCluster& cluster, const std::string& id, uint64_t incarnation)
        : address(AddressOf(id)),
          core({.reactors = cluster.reactors, .memory_limit = cluster.memory_limit}) {
      dialer = cluster.network.AddHost(
          address, [this](auto connection) { mesh->Accept(std::move(connection)); });
      cluster::MembershipOptions membership;
      membership.cluster_id = "town";
      membership.node_id = id;
      membership.incarnation = incarnation;
      membership.peer_address = address;
      if (cluster.has_client_addresses) membership.client_address = address;
      membership.peers_max = kPeersMax;
      membership.random_seed = incarnation;
      membership.logs_digest = cluster.logs_digest;
      membership.shares_logs = cluster.shares_logs;
      // Clocks of different machines have nothing to do with each other.
      core.clock.Advance(std::chrono::hours(incarnation));
      cluster::MeshOptions mesh_options = cluster.options;
      mesh_options.region = cluster.regions[id];
      core.node.end_quiet = [this] { mesh->EndQuiet(); };
      core.node.is_quiet = cluster.starts_quiet;
      mesh = std::make_unique<cluster::Mesh>(core.broker(), *dialer, core.clock,
                                             std::move(membership), std::move(mesh_options));
      const size_t reactors = core.brokers.size();
      for (size_t peer = reactors; peer < reactors + kPeersMax; ++peer) {
        const auto destination = static_cast<core::DestinationId>(peer);
        ways.push_back(std::make_unique<Way>(*mesh, destination));
        for (const auto& broker : core.brokers) broker->Connect(destination, *ways.back());
      }
      if (cluster.extend) extension = cluster.extend(*this, id);
      mesh->membership().SetSeeds(cluster.seeds, core.clock.Now());
    }

    // False: nothing is left to do but what comes from others.
    bool Turn() {
      core.Settle();
      mesh->EndTurn();
      core.Settle();
      return extension != nullptr && extension->Run();
    }
    core::PublishOutcome Publish(std::string_view topic, std::string_view payload,
                                 size_t reactor = 0) {
      return core.broker(reactor).Publish(Message(topic, payload), core::Publisher::Trusted());
    }

    const std::string address;
    HandDrivenNode core;
    std::unique_ptr<cluster::PeerDialer> dialer;
    std::unique_ptr<cluster::Mesh> mesh;

    static constexpr size_t kPeersMax = 8;
    core::Destination& WayTo(size_t peer) { return *ways[peer]; }

   private:
    struct Way final : core::Destination {
      Way(cluster::Mesh& to, core::DestinationId peer_in) : mesh(to), peer(peer_in) {}
      size_t Offer(std::span<core::RoutedParcel> records) override {
        mesh.Send(peer, records);
        return records.size();
      }
      void NotifyWhenRoom(std::function<void()>) override { ADD_FAILURE(); }
      cluster::Mesh& mesh;
      const core::DestinationId peer;
    };
    std::vector<std::unique_ptr<Way>> ways;
    std::unique_ptr<Extension> extension;
  };

  // Node "a" is at 10.0.0.1, "b" at 10.0.0.2, …
  static std::string AddressOf(const std::string& id) {
    return "10.0.0." + std::to_string(id.front() - 'a' + 1) + ":7451";
  }

  Node& Start(const std::string& id) {
    return *(nodes[id] = std::make_unique<Node>(*this, id, ++starts));
  }
  // All of them, until they know each other.
  void StartTogether(const std::vector<std::string>& ids) {
    for (const std::string& id : ids) Start(id);
    Run(std::chrono::seconds(1));
    for (const std::string& id : ids) {
      EXPECT_TRUE(nodes.at(id)->mesh->ready()) << id << ": " << nodes.at(id)->mesh->waiting_for();
    }
  }
  // Without a word to anybody.
  void Kill(const std::string& id) {
    network.RemoveHost(AddressOf(id));
    nodes.erase(id);
  }
  // The node's system outlives the process, and closes its connections in order.
  void KillProcess(const std::string& id) {
    network.CloseHost(AddressOf(id));
    Kill(id);
  }
  void Cut(const std::string& from, const std::string& to) {
    network.Cut(AddressOf(from), AddressOf(to));
  }
  void Mend(const std::string& from, const std::string& to) {
    network.Mend(AddressOf(from), AddressOf(to));
  }
  void Break(const std::string& a, const std::string& b) {
    network.Break(AddressOf(a), AddressOf(b));
  }

  // What is under way arrives, and what that brings about, without time passing.
  void Settle() {
    for (int round = 0; round < 1000; ++round) {
      bool working = false;
      for (auto& [id, node] : nodes) working = node->Turn() || working;
      if (!network.Deliver() && !working) return;
    }
    ADD_FAILURE() << "the cluster does not come to rest";
  }
  void Tick() {
    clock.Advance(kTick);
    for (auto& [id, node] : nodes) {
      node->core.clock.Advance(kTick);
      node->mesh->Tick();
    }
  }
  void Run(Duration time) {
    for (Duration passed{0}; passed < time; passed += kTick) {
      Tick();
      Settle();
    }
  }
  // In small steps: a message on each stream takes a tick from one node to another.
  template <class Predicate>
  void RunUntil(Predicate&& predicate) {
    for (int step = 0; step < 1000; ++step) {
      Tick();
      for (auto& [id, node] : nodes) node->Turn();
      network.Deliver();
      if (predicate()) return;
    }
    ADD_FAILURE() << "it does not come about";
  }

  // Of the next nodes.
  size_t reactors = 1;
  size_t memory_limit = 0;
  cluster::MeshOptions options;
  // By node id.
  std::map<std::string, std::string> regions;
  std::vector<std::string> seeds{AddressOf("a"), AddressOf("b")};
  std::function<std::unique_ptr<Extension>(Node& node, const std::string& id)> extend{};
  uint64_t logs_digest = 0;
  // See core::Node::is_quiet.
  bool starts_quiet = false;
  bool shares_logs = false;
  // Clients reach each node at its `address`.
  bool has_client_addresses = false;

  ManualClock clock;
  FakePeerNetwork network{clock};
  std::map<std::string, std::unique_ptr<Node>> nodes;
  uint64_t starts = 0;

 private:
  static constexpr Duration kTick = std::chrono::milliseconds(50);
};

}  // namespace belfry::test
