// SPDX-License-Identifier: Apache-2.0
//
// The Places of a node that is the only member of group 1, and leads it.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <memory>

#include "broker/replicas/disk/raft_driver.h"
#include "broker/replicas/moves/arriving_logs.h"
#include "broker/replicas/moves/leaving_logs.h"
#include "broker/replicas/remote/shard_map.h"
#include "tests/contract/log_harness.h"
#include "tests/support/belfryd_process.h"

namespace belfry::replicas {

class OneNodePlaces : public testing::Test, protected Places, private RaftHost::Owner {
 protected:
  static constexpr uint32_t kGroup = 1;
  // Of the same topics, with a single copy.
  static constexpr uint32_t kHome = ShardMap::kGroups + 1;

  OneNodePlaces() {
    while (ShardMap::GroupOf(topic_, 3) != kGroup) topic_ += 'x';
    auto opened = RaftDriver::Open(store::AloneIn(folder_.path(), *this, around_));
    EXPECT_TRUE(opened.ok());
    driver_ = *std::move(opened);
    arriving_.Start();
  }
  // Before this object goes, which the threads call.
  void TearDown() override {
    arriving_.BeginStop();
    driver_->Stop();
    arriving_.Stop();
  }

  void Start() {
    EXPECT_TRUE(
        driver_->Start({{.id = kGroup, .members = {{.node = "a", .id = driver_->self()}}}}).ok());
  }
  bool Becomes(ArrivingLogs::Served how) {
    return test::WaitFor([&] { return arriving_.served(kGroup) == how; });
  }

  std::string topic_ = "t";
  store::LogHarness own_{store::DiskKind()};
  store::LogHarness memory_{store::LogKinds().front()};
  store::LogSurroundings around_;
  test::TempFolder folder_;
  store::TopicCatalog topics_{
      {.memory = &memory_.log(), .open_disk = [this](const auto&) { return &own_.log(); }}};
  LeavingLogs leaving_{*this, topics_};
  // Whether other places answer, and have the same settings.
  std::atomic<bool> there_{true};
  std::atomic<bool> agreed_{true};
  // Other places are connected and never answer; how often they were asked then.
  std::atomic<bool> frozen_{false};
  std::atomic<int> unanswered_{0};
  // None: as the settings say.
  std::optional<ReplicaCount> undecided_;
  std::unique_ptr<RaftDriver> driver_;
  ArrivingLogs arriving_{*this, topics_, around_.clock, around_.log};

 private:
  void Send(GroupId, MemberId, std::string_view) override {}
  void OnLeading(GroupId, Term term, bool) override {
    term != 0 ? arriving_.Lead(kGroup) : arriving_.Depose(kGroup);
  }

  std::vector<uint32_t> Groups() const override { return {kGroup}; }
  ReplicaStore* FindReplica(uint32_t group) const override { return driver_->Find(group); }
  bool sure_of_leadership() const override { return driver_->sure(); }
  std::string NameOf(uint32_t) const override { return "node b"; }
  bool agreed() const override { return agreed_; }
  ReplicaCount ReplicasOf(std::string_view topic) const override {
    return undecided_.value_or(ReplicaCount::Decided(topics_.Find(topic).replicas));
  }
  bool decided() const override { return !undecided_; }
  void ConfirmLeadership(uint32_t group, std::function<void(bool)> done) override {
    driver_->ConfirmLeadership(group, done);
  }
  void Ask(uint32_t, const peer::v1::LookLeaving& question, const Answered& done) override {
    if (!there_) return done(nullptr);
    if (frozen_) return void(++unanswered_);
    const peer::v1::LeavingLogs logs = leaving_.Answer(question);
    done(&logs);
  }
  Ref<const core::ReplayTopic> HandleAtLeader(std::string_view, uint64_t) override { return {}; }
  void OnServed(uint32_t) override {}
};

}  // namespace belfry::replicas
