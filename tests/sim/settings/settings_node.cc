// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/settings_node.h"

#include <utility>

#include "broker/store/settings_file.h"
#include "common/check.h"
#include "tests/sim/run_at_once.h"
#include "tests/sim/settings/rules_at_start.h"

namespace belfry::sim {

SettingsNode::SettingsNode(test::HandDrivenCluster::Node& node, const Options& options,
                           Prng& random)
    : node_(node),
      random_(random),
      announces_clients_(options.announces_clients),
      log_(node.core.clock, observability::LogLevel::kError, observability::LogFormat::kText,
           [](std::string_view) {}),
      memory_(*this, node.core.clock, {.dispatcher = RunAtOnce, .readers = RunAtOnce}),
      topics_({.memory = &memory_,
               .open_disk = [this](const auto&) { return &memory_; },
               .settings_path = store::SettingsFilePath(options.folder),
               .changes = ExecutorOf(catalog_)}) {
  BELFRY_CHECK(
      topics_.Start(RulesAtStart(options.folder, options.file), /*disk_exists=*/false).ok());
  if (!options.stored_topic.empty()) BELFRY_CHECK(topics_.Open(options.stored_topic).topic);
  auto opened = replicas::SettingsExchange::Open({.node_id = options.id,
                                                  .nodes = options.nodes,
                                                  .seeds = 1,
                                                  .file = options.file,
                                                  .data_dir = options.folder,
                                                  .topics = topics_,
                                                  .announcer = *this,
                                                  .clock = node.core.clock,
                                                  .log = log_,
                                                  .post = ExecutorOf(reactor_)},
                                                 *this);
  BELFRY_CHECK(opened.ok());
  exchange_ = *std::move(opened);
  changes_ = std::make_unique<replicas::SettingsChanges>(*exchange_);
  changes_->Join(*node.mesh);
  std::vector<cluster::SeedAddresses> seeds;
  for (const std::string& seed : options.seeds) {
    seeds.push_back({.seed = seed, .addresses = {test::HandDrivenCluster::AddressOf(seed)}});
  }
  changes_->SetSeeds(std::move(seeds));
  node.mesh->AnswerLooksBy([this](const peer::v1::LookQuestion& question, auto reply) {
    changes_->Answer(question.settings(), reply);
  });
  AnnounceService();
}

store::Executor SettingsNode::ExecutorOf(Queue& queue) {
  return [&queue](std::function<void()> work) { queue.push_back(std::move(work)); };
}

void SettingsNode::RunOne(Queue& queue) {
  const std::function<void()> work = std::move(queue.front());
  queue.pop_front();
  work();
}

bool SettingsNode::Run() {
  if (std::exchange(ticked_, node_.core.clock.Now()) != node_.core.clock.Now()) Tick();
  const size_t jobs = node_.core.clock.Now() < stalled_until_ ? 0 : random_.Between(1, 4);
  for (size_t job = 0; job < jobs && !catalog_.empty(); ++job) RunOne(catalog_);
  for (size_t posted = reactor_.size(); posted > 0; --posted) RunOne(reactor_);
  return !reactor_.empty();
}

void SettingsNode::Tick() {
  changes_->Tick();
  if (serves_ || !node_.mesh->ready() || !changes_->waiting_for().empty()) return;
  serves_ = true;
  exchange_->OnReady();
  AnnounceService();
}

void SettingsNode::AnnounceService() {
  peer::v1::Service service;
  service.set_clients(serves_ && announces_clients_);
  service.set_arrivals(1);
  exchange_->FillService(service);
  node_.mesh->SetService(std::move(service));
}

}  // namespace belfry::sim
