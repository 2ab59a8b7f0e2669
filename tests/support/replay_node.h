// SPDX-License-Identifier: Apache-2.0
//
// A hand-driven node with replay topics in memory: topics that begin with "log." keep a history,
// all others are live. Commits, reads and lists wait until the test lets them go on.
//
// Threads: Confined to the test.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/commit_dispatcher.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/store/log/memory_log.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::test {

// Functions that run when told, in the order in which they came.
class HandQueue {
 public:
  store::Executor executor() {
    return [this](std::function<void()> work) { queue_.push_back(std::move(work)); };
  }
  bool RunOne() {
    if (queue_.empty()) return false;
    const auto work = std::move(queue_.front());
    queue_.pop_front();
    work();
    return true;
  }
  size_t size() const { return queue_.size(); }

 private:
  std::deque<std::function<void()>> queue_;
};

// A catalog of "log.*" topics over one log.
class PrefixCatalog final : public core::ReplayCatalog {
 public:
  PrefixCatalog(store::MemoryLog& log, store::Executor lists)
      : log_(log), lists_(std::move(lists)) {
    version_ = 1;
  }

  Entry Open(std::string_view topic) override {
    ++opened_;
    if (!HasReplay(topic)) return {};
    if (offline_) return {.error = ErrorCode::kStoreOffline, .replay = true};
    return {.topic = log_.Create(topic, settings_), .replay = true, .keeps_values = settings_.keys != 0};
  }
  Entry Find(std::string_view topic) const override {
    ++found_;
    if (!HasReplay(topic)) return {};
    if (offline_) return {.error = ErrorCode::kStoreOffline, .replay = true};
    if (finds_until_offline_ != 0 && --finds_until_offline_ == 0) offline_ = true;
    if (arriving_ || (finds_until_away_ != 0 && --finds_until_away_ == 0)) {
      return {.error = ErrorCode::kOwnerAway, .replay = true};
    }
    return {.topic = log_.Find(topic),
            .replay = true,
            .in_memory = true,
            .keeps_values = settings_.keys != 0};
  }
  // The store goes offline after so many more lookups.
  void GoOfflineAfter(int finds) { finds_until_offline_ = finds; }
  // This lookup from now is refused, as by the place that a log has just left.
  void RefuseLookup(int number) { finds_until_away_ = number; }
  // While set, all lookups are refused, as by the place that a log is moving to.
  void SetArriving(bool arriving) { arriving_ = arriving; }
  // Listings count on shards, of which there are none.
  void PlaceInShards() { replicas_ = 3; }
  Placement PlacementOf(FilterView) const override { return {.replicas = {replicas_}}; }
  bool OnlyReplay(FilterView filter) const override { return HasReplay(filter.text); }
  void List(FilterView filter, Query query, std::function<void(Listing)> done) const override {
    lists_([this, filter = Filter(filter), want = query.want, done = std::move(done)] {
      Listing listing{.committed = committed(), .serving = {log_.committed().store}};
      if (want != Want::kPositions) {
        store::TopicStore::Listed listed = log_.List(filter, {}, {});
        listing.topics = std::move(listed.logs);
        if (listed.summary) listing.forgotten.push_back(*listed.summary);
      }
      done(std::move(listing));
    });
  }
  void Delete(std::string topic, std::function<void(Status)> done) override {
    if (!log_.Delete(topic, [done] { done({}); })) done(NotFound("no log"));
  }
  std::vector<core::StorePosition> committed() const override { return {log_.committed()}; }
  ErrorCode health() const override {
    return offline_ ? ErrorCode::kStoreOffline : ErrorCode::kNone;
  }

  void set_offline(bool offline) {
    offline_ = offline;
    ++version_;
  }
  // No topic has replay from now on.
  void MakeAllLive() {
    live_ = true;
    ++version_;
  }
  void RaiseVersion() { ++version_; }
  core::TopicSettings& settings() { return settings_; }
  // How often it was asked to.
  size_t opened() const { return opened_; }
  size_t found() const { return found_; }

 private:
  bool HasReplay(std::string_view topic) const { return !live_ && topic.substr(0, 4) == "log."; }

  store::MemoryLog& log_;
  const store::Executor lists_;
  core::TopicSettings settings_{.replay = core::ReplayKind::kMemory};
  mutable bool offline_ = false;
  mutable int finds_until_offline_ = 0;
  mutable int finds_until_away_ = 0;
  bool arriving_ = false;
  uint64_t replicas_ = 1;
  bool live_ = false;
  size_t opened_ = 0;
  mutable size_t found_ = 0;
};

// A log that can pretend to be in another region.
class DistantLog final : public store::MemoryLog {
 public:
  using MemoryLog::MemoryLog;
  bool far() const override { return is_far; }

  bool is_far = false;
};

class ReplayNode {
 public:
  explicit ReplayNode(HandDrivenNode::Options options = {})
      : node_(options),
        dispatcher_(node_.node),
        log_(dispatcher_, node_.clock,
             {.dispatcher = commits.executor(),
              .readers = reads.executor(),
              .budget = &node_.node.memory,
              .random = [this] { return ++random_; }}),
        catalog_(log_, reads.executor()) {
    node_.node.replay = &catalog_;
    for (size_t i = 0; i < options.reactors; ++i) {
      inlets_.push_back(std::make_unique<BoundedInbox>(size_t{1} << 30));
      dispatcher_.Connect(static_cast<core::DestinationId>(i), *inlets_.back());
    }
  }
  ~ReplayNode() { Settle(); }

  // Everything goes on until nothing is left to do.
  void Settle() {
    for (int round = 0; round < 10'000; ++round) {
      bool worked = commits.RunOne();
      worked = reads.RunOne() || worked;
      for (size_t i = 0; i < inlets_.size(); ++i) {
        worked = worked || inlets_[i]->size() != 0 || !node_.controls[i].empty();
        inlets_[i]->Drain(node_.broker(i));
      }
      node_.Settle();
      if (!worked && commits.size() == 0 && reads.size() == 0) return;
    }
    ADD_FAILURE() << "the node does not come to rest";
  }
  // What was committed reaches the reactors, and nothing else happens.
  void Dispatch() {
    while (commits.RunOne()) {
    }
    for (size_t i = 0; i < inlets_.size(); ++i) inlets_[i]->Drain(node_.broker(i));
  }

  // What was committed never reaches the reactors.
  void LoseHints() {
    while (commits.RunOne()) {
    }
    for (const auto& inlet : inlets_) inlet->Clear();
  }

  // What has been handed to this reactor reaches its sessions.
  void DrainInlet(size_t reactor) { inlets_[reactor]->Drain(node_.broker(reactor)); }

  HandDrivenNode& node() { return node_; }
  core::Broker& broker(size_t index = 0) { return node_.broker(index); }
  DistantLog& log() { return log_; }
  PrefixCatalog& catalog() { return catalog_; }

  HandQueue commits;
  // And lists.
  HandQueue reads;

 private:
  uint64_t random_ = 100;
  HandDrivenNode node_;
  core::CommitDispatcher dispatcher_;
  DistantLog log_;
  PrefixCatalog catalog_;
  std::vector<std::unique_ptr<BoundedInbox>> inlets_;
};

}  // namespace belfry::test
