// SPDX-License-Identifier: Apache-2.0
//
// Lets a node of a HandDrivenCluster commit the messages of a replicated topic, as if it were the
// topic's leader. The product's CommitDispatcher routes them.
//
// Threads: Confined.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/commit_dispatcher.h"
#include "broker/store/log/memory_log.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class LoggedNode final : public test::HandDrivenCluster::Extension, private core::ReplayCatalog {
 public:
  LoggedNode(test::HandDrivenCluster::Node& node, const std::string& topic)
      : dispatcher_(node.core.node),
        log_(dispatcher_, node.core.clock,
             {.dispatcher = [](const auto&) {}, .readers = [](const auto&) {}}),
        topic_(log_.Create(topic, {.replay = ReplayKind::kMemory})) {
    node.core.node.replay = this;
    core::DestinationId id = 0;
    for (const auto& inbox : node.core.inboxes) dispatcher_.Connect(id++, *inbox);
    for (size_t peer = 0; peer < node.kPeersMax; ++peer)
      dispatcher_.Connect(id++, node.WayTo(peer));
  }

  bool Run() override { return false; }
  void Commit(core::Offset offset) {
    const Ref<core::Record> record = core::Record::Encode(test::Message(topic_->name(), ""), {});
    record->Place({.epoch = 1, .offset = offset});
    std::vector<core::Commit> commits(1);
    commits.front().topic = topic_;
    commits.front().records.emplace_back(record);
    dispatcher_.OnCommits(std::move(commits));
  }

 private:
  // To clients, all topics are live.
  bool shared() const override { return true; }
  Entry Open(std::string_view) override { return {}; }
  Entry Find(std::string_view) const override { return {}; }
  bool OnlyReplay(FilterView) const override { return false; }
  void List(FilterView, Query, std::function<void(Listing)>) const override {}
  void Delete(std::string, std::function<void(Status)>) override {}
  std::vector<core::StorePosition> committed() const override { return {}; }
  ErrorCode health() const override { return ErrorCode::kNone; }

  core::CommitDispatcher dispatcher_;
  store::MemoryLog log_;
  const Ref<const core::ReplayTopic> topic_;
};

}  // namespace belfry::sim
