// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/host_node.h"

#include <algorithm>
#include <utility>

#include "broker/core/session/standbys.h"
#include "broker/replicas/known_groups.h"
#include "common/check.h"
#include "tests/sim/settings/rules_at_start.h"

namespace belfry::sim {

using test::HandDrivenCluster;

// Takes committed records from the threads of the stores to the broker, or to the link to a peer.
class HostNode::Inbox final : public core::Destination {
 public:
  Inbox(HostNode& host, core::DestinationId id) : host_(host), id_(id) {}

  size_t Offer(std::span<core::RoutedParcel> records) override {
    for (core::RoutedParcel& record : records) {
      host_.posted_.emplace_back(
          [&node = host_.node_, id = id_, own = std::move(record)]() mutable {
            if (id == 0) return node.core.broker().Receive(std::move(own));
            node.mesh->Send(id, {&own, 1});
          });
    }
    return records.size();
  }
  void NotifyWhenRoom(std::function<void()> callback) override { callback(); }

 private:
  HostNode& host_;
  const core::DestinationId id_;
};

HostNode::HostNode(HandDrivenCluster::Node& node, Options options)
    : node_(node),
      options_(std::move(options)),
      log_(node.core.clock, observability::LogLevel::kInfo, observability::LogFormat::kText,
           options_.log),
      dispatcher_(node.core.node) {
  for (core::DestinationId id = 0; id <= HandDrivenCluster::Node::kPeersMax; ++id) {
    dispatcher_.Connect(id, *inboxes_.emplace_back(std::make_unique<Inbox>(*this, id)));
  }
  OpenStores();
  auto opened = replicas::SharedTopics::Open(
      {.settings = {.node_id = options_.id,
                    .seeds = 1,
                    .file = options_.file,
                    .data_dir = options_.folder,
                    .topics = stores_->catalog(),
                    .announcer = *this,
                    .clock = node.core.clock,
                    .log = log_,
                    .post = [this](auto work) { posted_.push_back(std::move(work)); }},
       .disk = stores_->disk_options(),
       .node = node.core.node,
       .listener = dispatcher_});
  BELFRY_CHECK(opened.ok());
  topics_ = *std::move(opened);
  Join();
}

// As daemon::Application stops, except that reactor 0 does no work meanwhile.
HostNode::~HostNode() {
  client_.reset();
  broker().standbys().Close();
  topics_->StopCopies();
  topics_->Stop();
  node_.mesh->membership().Leave();
  node_.mesh->EndTurn();
  stores_.reset();
  node_.mesh.reset();
}

void HostNode::OpenStores() {
  stores_.emplace(options_.folder, node_.core.node, dispatcher_, node_.core.clock, log_);
  BELFRY_CHECK(
      replicas::SharedSettingsFile::DeriveTopicSettings(options_.folder, stores_->catalog()).ok());
  stores_->Start(RulesAtStart(options_.folder, options_.file));
}

void HostNode::Join() {
  BELFRY_CHECK(topics_->Join(*node_.mesh).ok());
  std::vector<cluster::SeedAddresses> seeds;
  for (const std::string& seed : options_.seeds) {
    seeds.push_back({.seed = seed, .addresses = {HandDrivenCluster::AddressOf(seed)}});
  }
  topics_->changes().SetSeeds(std::move(seeds));
  node_.mesh->AnswerLooksBy([this](const peer::v1::LookQuestion& question, const auto& reply) {
    BELFRY_CHECK(topics_->Answer(question, reply));
  });
  AnnounceService();
}

void HostNode::ReplaceClient(const std::string& name) {
  client_ = std::make_unique<HostClient>(node_.core.broker(), name, options_.truth);
}

void HostNode::Drain() {
  is_drained_ = true;
  AnnounceService();
  topics_->replicas()->StepDown();
  broker().GoAway(ErrorCode::kShuttingDown, std::chrono::milliseconds(2500));
}

bool HostNode::Run() {
  if (std::exchange(ticked_, node_.core.clock.Now()) != node_.core.clock.Now()) Tick();
  for (const auto& work : std::exchange(posted_, {})) work();
  topics_->EndTurn();
  return !posted_.empty();
}

void HostNode::Tick() {
  options_.scheduler.RunPreemptibly([this] { topics_->Tick(); });
  const bool joined = node_.mesh->ready();
  if (client_ == nullptr && topics_->WaitingFor(joined).empty() && joined) {
    topics_->changes().OnReady();
    ReplaceClient(options_.client);
    // At the first instant, to a topic without a log.
    client_->Publish("log.usual." + options_.client, 1);
  }
  AnnounceService();
  CheckReplicaCounts();
  if (ticked_ - broker_ticked_ < std::chrono::seconds(1)) return;
  broker_ticked_ = ticked_;
  if (client_ != nullptr) client_->KeepAlive(ticked_);
  stores_->Trim();
  node_.core.broker().Tick();
}

uint64_t HostNode::PausedShards() const {
  peer::v1::Service own;
  topics_->FillService(own);
  uint64_t shards = 0;
  for (const peer::v1::LedGroup& led : own.leads_silently()) {
    if (replicas::LeaderOf(led.group(), node_.mesh->membership(), own) != options_.id) continue;
    shards |= uint64_t{1} << led.group();
  }
  return shards;
}

void HostNode::CheckReplicaCounts() {
  const uint64_t paused = PausedShards();
  if (paused == 0) return;
  const bool are_in_sync = std::ranges::all_of(
      topics_->copies(), [](const auto& node) { return node.second.whole == node.second.groups; });
  // Another thread may have resumed the shards meanwhile.
  if (!are_in_sync || (paused & PausedShards()) == 0) return;
  options_.truth.Fail("node " + options_.id + " counts all replicas as in sync while topics move");
}

void HostNode::AnnounceService() {
  peer::v1::Service service;
  service.set_clients(client_ != nullptr && !is_drained_);
  topics_->FillService(service);
  node_.mesh->SetService(std::move(service));
}

}  // namespace belfry::sim
