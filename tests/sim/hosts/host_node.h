// SPDX-License-Identifier: Apache-2.0
//
// One simulated process of a node: the product's SharedTopics with all its threads and stores, on
// the broker and mesh of a HandDrivenCluster. This class stands in for ClusterHost,
// and the simulation's thread for reactor 0.
//
// Lifecycle: one object for each process; the folder survives it. Threads: under a Scheduler.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/commit_dispatcher.h"
#include "broker/replicas/shared_topics.h"
#include "tests/sim/hosts/host_client.h"
#include "tests/sim/hosts/node_stores.h"
#include "tests/sim/scheduler.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class HostNode final : public test::HandDrivenCluster::Extension,
                       private replicas::ServiceAnnouncer {
 public:
  struct Options {
    std::string id;
    std::string folder;
    // The nodes in cluster.seeds.
    std::vector<std::string> seeds;
    // [[topics]] of its file.
    std::vector<store::FilterSettings> file;
    // Of the client that connects when the node is ready.
    std::string client;
    MessageTruth& truth;
    Scheduler& scheduler;
    // Gets the node's log.
    std::function<void(std::string_view)> log;
  };
  HostNode(test::HandDrivenCluster::Node& node, Options options);
  ~HostNode() override;

  bool Run() override;

  replicas::SharedTopics& topics() const { return *topics_; }
  core::Broker& broker() const { return node_.core.broker(); }
  // Null until the node is ready.
  HostClient* client() const { return client_.get(); }
  // The new client reads all topics from their beginning.
  void ReplaceClient(const std::string& name);
  // As at a planned stop: the node's sessions and shards leave at the same time.
  void Drain();

 private:
  class Inbox;

  void OpenStores();
  void Join();
  void Tick();
  // A bit for each shard that this node leads, but does not serve because its topics move.
  uint64_t PausedShards() const;
  // belfry wait --replicas relies on these counts.
  void CheckReplicaCounts();
  void AnnounceService() override;

  test::HandDrivenCluster::Node& node_;
  const Options options_;
  // A lookup locks the interest table only after a MatchCache miss.
  const Scheduler::Exemption interest_locks_ =
      options_.scheduler.Exempt(std::as_bytes(std::span(&node_.core.node.interest, 1)));
  observability::Log log_;
  // What other threads have posted to reactor 0.
  std::deque<std::function<void()>> posted_;
  std::vector<std::unique_ptr<core::Destination>> inboxes_;
  core::CommitDispatcher dispatcher_;
  std::optional<NodeStores> stores_;
  std::unique_ptr<replicas::SharedTopics> topics_;
  std::unique_ptr<HostClient> client_;
  bool is_drained_ = false;
  Instant ticked_{};
  Instant broker_ticked_{};
};

}  // namespace belfry::sim
