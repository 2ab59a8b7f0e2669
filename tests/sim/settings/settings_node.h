// SPDX-License-Identifier: Apache-2.0
//
// A node that shares settings: the product's SettingsChanges, SettingsExchange and TopicCatalog on
// the mesh of a HandDrivenCluster. Queues stand for reactor 0 and for the catalog's thread. The
// node moves no logs; chance says how long that would take. Its logs are those of sim_logs.h.
//
// Lifecycle: one object for each process; the folder survives it. Threads: Confined.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/replicas/settings/led_log_settings.h"
#include "broker/replicas/settings/settings_changes.h"
#include "tests/sim/prng.h"
#include "tests/sim/settings/failing_files.h"
#include "tests/sim/settings/sim_logs.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class SettingsNode final : public test::HandDrivenCluster::Extension,
                           private replicas::MovableLogs,
                           private replicas::ServiceAnnouncer {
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
    // These outlive the node. None: it has its own.
    SimLogs* disk = nullptr;
    SimShards* shards = nullptr;
    FailingFiles* files = nullptr;
  };
  SettingsNode(test::HandDrivenCluster::Node& node, const Options& options, Prng& random);

  bool Run() override;
  // The catalog's thread does nothing for so long.
  void StallDisk(Duration time) { stalled_until_ = node_.core.clock.Now() + time; }
  // The same for all that concerns settings. Its links stay up, and take requests in.
  void Pause(Duration time) { paused_until_ = node_.core.clock.Now() + time; }
  // The node stands still from the first write that fails, as if it was killed before that write.
  void DieAtFailure() { dies_at_failure_ = true; }
  // The same as soon as other settings are in force, before any other node has heard of them.
  void DieAfterChange() { dies_unless_ = rules(); }
  bool is_dead() const {
    return (dies_at_failure_ && files_.has_failed()) || (dies_unless_ && dies_unless_ != rules());
  }
  // It has become the leader of the shards.
  void OnLeading() {
    led_settings_.Conform(shards_.logs, topics_, store::TopicScope::All(), false);
  }

  store::TopicCatalog& topics() { return topics_; }
  test::HandDrivenCluster::Node& node() { return node_; }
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

  bool leads() const { return shards_.leader == id_; }
  void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const override {
    if (leads()) visit(shards_.logs);
  }
  uint64_t Served() const override;
  void ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) override;
  void Conform(const store::TopicScope& scope) override {
    if (leads()) led_settings_.Conform(shards_.logs, topics_, scope, /*may_end=*/true);
  }
  Status CheckStorageNodeChange(const std::vector<std::string>&) const override { return Soon(); }
  bool settled() const override { return Soon().ok(); }
  Status Prepare(const store::TopicRules&, bool) override { return Soon(); }
  Status Soon() const { return random_.OneIn(3) ? Unavailable("not yet") : Status(); }
  void AnnounceService() override;

  test::HandDrivenCluster::Node& node_;
  Prng& random_;
  const std::string id_;
  const bool announces_clients_;
  observability::Log log_;
  Queue reactor_;
  Queue catalog_;
  SimLogs memory_;
  SimShards own_shards_;
  SimShards& shards_;
  FailingFiles own_files_;
  FailingFiles& files_;
  replicas::LedLogSettings led_settings_;
  store::TopicCatalog topics_;
  std::unique_ptr<replicas::SettingsExchange> exchange_;
  std::unique_ptr<replicas::SettingsChanges> changes_;
  Instant ticked_{};
  Instant stalled_until_{};
  Instant paused_until_{};
  bool serves_ = false;
  bool dies_at_failure_ = false;
  std::shared_ptr<const store::TopicRules> dies_unless_;
};

}  // namespace belfry::sim
