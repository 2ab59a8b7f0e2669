// SPDX-License-Identifier: Apache-2.0
//
// What happens to commits while a reactor takes none.
#include "broker/core/commit_dispatcher.h"

#include <gtest/gtest.h>

#include <future>
#include <string>

#include "broker/store/log/memory_log.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::core {
namespace {

constexpr auto kWait = std::chrono::seconds(60);

// The inbox of a reactor that is stuck until it is told to go on; it has room for one record.
class StuckInbox final : public Destination {
 public:
  size_t Offer(std::span<RoutedParcel> records) override {
    MutexLock lock(mutex_);
    const size_t room = goes_on_ ? records.size() : std::min<size_t>(records.size(), 1 - taken_);
    taken_ += room;
    return room;
  }
  void NotifyWhenRoom(std::function<void()> callback) override {
    {
      MutexLock lock(mutex_);
      if (!goes_on_) {
        callback_ = std::move(callback);
        changed_.notify_all();
        return;
      }
    }
    callback();
  }
  // False: nobody came to wait for room.
  bool WaitForOneWhoWaits() {
    MutexLock lock(mutex_);
    const auto deadline = std::chrono::steady_clock::now() + kWait;
    while (!callback_) {
      if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) return false;
    }
    return true;
  }
  void GoOn() {
    std::function<void()> callback;
    {
      MutexLock lock(mutex_);
      goes_on_ = true;
      callback = std::exchange(callback_, nullptr);
    }
    if (callback) callback();
  }
  size_t taken() const {
    MutexLock lock(mutex_);
    return taken_;
  }

 private:
  mutable Mutex mutex_;
  Condition changed_;
  bool goes_on_ BELFRY_GUARDED_BY(mutex_) = false;
  size_t taken_ BELFRY_GUARDED_BY(mutex_) = 0;
  std::function<void()> callback_ BELFRY_GUARDED_BY(mutex_);
};

class CommitDispatcherTest : public testing::Test, private CommitListener {
 protected:
  CommitDispatcherTest() {
    node_.node.control = [this](DestinationId reactor, std::function<void(Broker&)>) {
      ++outcomes_[reactor];
    };
    dispatcher_.Connect(0, stuck_);
    dispatcher_.Connect(1, free_);
    node_.interest.Change({FilterKind::kLiteral, "stuck"}, 0, {.routed = 1, .active = 1});
    node_.interest.Change({FilterKind::kLiteral, "free"}, 1, {.routed = 1, .active = 1});
  }
  ~CommitDispatcherTest() override { stuck_.GoOn(); }

  // So many records, and an outcome for a publisher of reactor 1.
  Commit CommitOf(std::string_view topic, size_t records) {
    Commit commit{.topic = log_.Create(topic, {.replay = ReplayKind::kMemory})};
    for (size_t i = 0; i < records; ++i) {
      commit.records.push_back(Record::Encode(test::Message(topic, "x"), {}));
    }
    commit.settled.push_back({.owner = {.reactor = 1}});
    return commit;
  }
  std::future<void> Dispatch(std::vector<Commit> commits) {
    return std::async(std::launch::async, [this, commits = std::move(commits)]() mutable {
      dispatcher_.OnCommits(std::move(commits));
    });
  }
  static bool Ended(const std::future<void>& call) {
    return call.wait_for(kWait) == std::future_status::ready;
  }

  test::HandDrivenNode node_{{.reactors = 2}};
  std::array<std::atomic<int>, 2> outcomes_{};
  StuckInbox stuck_;
  StuckInbox free_;
  CommitDispatcher dispatcher_{node_.node};

 private:
  void OnCommits(std::vector<Commit>) override {}

  // Handles want a log; nothing is appended to this one.
  store::MemoryLog log_{*this, node_.clock, {.dispatcher = [](auto) {}, .readers = [](auto) {}}};
};

TEST_F(CommitDispatcherTest, ALogThatWaitsForAReactorHoldsUpNoOtherLog) {
  free_.GoOn();
  const std::future<void> waiting = Dispatch({CommitOf("stuck", 3)});
  ASSERT_TRUE(stuck_.WaitForOneWhoWaits());
  const std::future<void> other = Dispatch({CommitOf("free", 3)});
  EXPECT_TRUE(Ended(other));
  EXPECT_EQ(free_.taken(), 3u);
  EXPECT_EQ(stuck_.taken(), 1u);
  stuck_.GoOn();
  ASSERT_TRUE(Ended(waiting));
  EXPECT_EQ(stuck_.taken(), 3u);
}

TEST_F(CommitDispatcherTest, WhatOthersGetOfTheSameCommitsDoesNotWait) {
  free_.GoOn();
  const std::future<void> waiting = Dispatch({CommitOf("stuck", 3), CommitOf("free", 2)});
  ASSERT_TRUE(stuck_.WaitForOneWhoWaits());
  EXPECT_EQ(free_.taken(), 2u);
  EXPECT_EQ(outcomes_[1], 1);
  stuck_.GoOn();
  ASSERT_TRUE(Ended(waiting));
  EXPECT_EQ(stuck_.taken(), 3u);
}

}  // namespace
}  // namespace belfry::core
