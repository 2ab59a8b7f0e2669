// SPDX-License-Identifier: Apache-2.0
//
// A node that shares settings: the product's SettingsChanges, SettingsExchange and TopicCatalog on
// the mesh of a HandDrivenCluster. Queues stand for reactor 0 and for the catalog's thread. The
// node moves no logs; chance says how long that would take.
//
// Lifecycle: one object for each process; the folder survives it. Threads: Confined.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/replicas/settings/settings_changes.h"
#include "broker/store/memory_log.h"
#include "tests/sim/prng.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class SettingsNode final : public test::HandDrivenCluster::Extension,
                           private replicas::MovableLogs,
                           private replicas::ServiceAnnouncer,
                           private core::CommitListener {
 public:
  struct Options {
    std::string id;
    std::string folder;
    // The nodes in cluster.seeds.
    std::vector<std::string> seeds;
    // cluster.nodes.
    std::vector<std::string> nodes{};
    // The node starts with a log of this topic. Empty: with none.
    std::string stored_topic{};
    // [[topics]] of its file.
    std::vector<store::FilterSettings> file;
    // False: the other nodes never hear that this one serves clients.
    bool announces_clients = true;
  };
  SettingsNode(test::HandDrivenCluster::Node& node, const Options& options, Prng& random);

  bool Run() override;
  // The catalog's thread does nothing for so long.
  void StallDisk(Duration time) { stalled_until_ = node_.core.clock.Now() + time; }

  replicas::SettingsChanges& changes() { return *changes_; }
  const replicas::SettingsExchange& exchange() const { return *exchange_; }
  // Those in force.
  std::shared_ptr<const store::TopicRules> rules() const { return topics_.rules(); }
  bool serves() const { return serves_; }

 private:
  using Queue = std::deque<std::function<void()>>;

  static store::Executor ExecutorOf(Queue& queue);
  static void RunOne(Queue& queue);
  // As ClusterHost::Tick.
  void Tick();

  void ForEachLed(const store::TopicScope&, const store::TopicStore::Visit&) const override {}
  void Conform(const store::TopicScope&) override {}
  Status MayMove(const std::vector<std::string>&) const override { return Soon(); }
  bool settled() const override { return Soon().ok(); }
  Status Prepare(const store::TopicRules&, bool) override { return Soon(); }
  Status Soon() const { return random_.OneIn(3) ? Unavailable("not yet") : Status(); }
  void AnnounceService() override;
  void OnCommits(std::vector<core::Commit>) override {}

  test::HandDrivenCluster::Node& node_;
  Prng& random_;
  const bool announces_clients_;
  observability::Log log_;
  Queue reactor_;
  Queue catalog_;
  store::MemoryLog memory_;
  store::TopicCatalog topics_;
  std::unique_ptr<replicas::SettingsExchange> exchange_;
  std::unique_ptr<replicas::SettingsChanges> changes_;
  Instant ticked_{};
  Instant stalled_until_{};
  bool serves_ = false;
};

}  // namespace belfry::sim
