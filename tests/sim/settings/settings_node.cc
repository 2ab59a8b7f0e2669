// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/settings_node.h"

#include <utility>

#include "broker/store/settings/settings_file.h"
#include "common/check.h"
#include "tests/sim/settings/rules_at_start.h"

namespace belfry::sim {

SettingsNode::SettingsNode(test::HandDrivenCluster::Node& node, const Options& options,
                           Prng& random)
    : node_(node),
      random_(random),
      id_(options.id),
      announces_clients_(options.announces_clients),
      log_(node.core.clock, observability::LogLevel::kError, observability::LogFormat::kText,
           [](std::string_view) {}),
      memory_(node.core.clock),
      own_shards_(node.core.clock),
      shards_(options.shards != nullptr ? *options.shards : own_shards_),
      files_(options.files != nullptr ? *options.files : own_files_),
      topics_({.memory = &memory_,
               .open_disk = [disk = options.disk != nullptr ? options.disk : &memory_](
                                const auto&) { return disk; },
               .settings_path = store::SettingsFilePath(options.folder),
               .changes = ExecutorOf(catalog_)}) {
  own_shards_.leader = id_;
  const FailingFiles::Use use(files_);
  BELFRY_CHECK(replicas::SharedSettingsFile::DeriveTopicSettings(options.folder, topics_).ok());
  BELFRY_CHECK(
      topics_.Start(RulesAtStart(options.folder, options.file), /*disk_exists=*/false).ok());
  node.core.node.replay = &topics_;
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
  node.mesh->AnswerLooksBy([this](const peer::v1::LookQuestion& question, const auto& reply) {
    if (!is_dead()) changes_->Answer(question.settings(), reply);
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

uint64_t SettingsNode::Served() const {
  return leads() ? (uint64_t{2} << replicas::ShardMap::kGroups) - 1 : 1;
}

void SettingsNode::ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) {
  reactor_.emplace_back([this, shards, done = std::move(done)] { done(leads() ? shards : 0); });
}

bool SettingsNode::Run() {
  if (is_dead() || node_.core.clock.Now() < paused_until_) return false;
  if (std::exchange(ticked_, node_.core.clock.Now()) != node_.core.clock.Now()) Tick();
  const size_t jobs = node_.core.clock.Now() < stalled_until_ ? 0 : random_.Between(1, 4);
  for (size_t job = 0; job < jobs && !catalog_.empty(); ++job) {
    const FailingFiles::Use use(files_);
    RunOne(catalog_);
    if (is_dead()) return false;
  }
  for (size_t posted = reactor_.size(); posted > 0; --posted) RunOne(reactor_);
  return !reactor_.empty();
}

void SettingsNode::Tick() {
  changes_->Tick();
  if (!serves_ && node_.mesh->ready() && changes_->waiting_for().empty()) {
    serves_ = true;
    changes_->OnReady();
  }
  AnnounceService();
}

void SettingsNode::AnnounceService() {
  if (is_dead()) return;
  peer::v1::Service service;
  service.set_clients(serves_ && announces_clients_);
  service.set_arrivals(1);
  changes_->FillService(service);
  node_.mesh->SetService(std::move(service));
}

}  // namespace belfry::sim
