// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/memory_log.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace belfry::store {
namespace {

class MemoryLogTest : public testing::Test, private core::CommitListener {
 protected:
  static constexpr size_t kLimit = 100'000;

  // Returns whether the message was stored.
  bool Publish(const Ref<const core::ReplayTopic>& topic, size_t bytes) {
    const std::string payload(bytes, 'p');
    wire::PublishView publish;
    publish.topic = topic->name();
    publish.payload = payload;
    core::Append append{.topic = topic, .sequences = {{.first = 1, .count = 1}}};
    append.records.push_back(core::Record::Encode(publish, {}));
    const core::Offset head = topic->head();
    log_.Append(std::move(append));
    return topic->head() != head;
  }

  void Wait(int seconds) {
    for (; seconds > 0; --seconds) {
      clock_.Advance(std::chrono::seconds(1));
      log_.Trim({});
      for (const auto& task : std::exchange(tasks_, {})) task();
    }
  }

  bool is_delivery_late_ = false;
  std::function<void()> on_delivery_;
  std::vector<std::function<void()>> tasks_;
  ManualClock clock_;
  core::MemoryBudget budget_{kLimit, 1};
  MemoryLog log_{*this,
                 clock_,
                 {.dispatcher = [this](auto task) { tasks_.push_back(std::move(task)); },
                  .readers = [](const auto& /*task*/) {},
                  .budget = &budget_,
                  .empty_logs = {.kept = 0}}};

 private:
  void OnCommits(std::vector<core::Commit> /*commits*/) override {}
  void AwaitDelivery(const std::function<void()>& done) override {
    on_delivery_ = done;
    if (!is_delivery_late_) done();
  }
};

TEST_F(MemoryLogTest, ForgetsALogThatNeverGotAMessage) {
  log_.Create("refused", {});
  ASSERT_TRUE(Publish(log_.Create("stored", {}), 1));
  Wait(3);
  EXPECT_FALSE(log_.Find("refused"));
  EXPECT_TRUE(log_.Find("stored"));
}

TEST_F(MemoryLogTest, KeepsAnExpiredLogWhileItsMessagesAreOnTheirWay) {
  is_delivery_late_ = true;
  ASSERT_TRUE(Publish(log_.Create("room", {.retain_age = std::chrono::seconds(1)}), 1));
  Wait(10);
  ASSERT_TRUE(log_.Find("room"));
  on_delivery_();
  Wait(2);
  EXPECT_FALSE(log_.Find("room"));
}

TEST_F(MemoryLogTest, AFullTopicStopsBeforeSessionsAreRefusedAndCanShrinkAgain) {
  const auto topic = log_.Create("room", {.retain_messages = 100});
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Publish(topic, 10));
  int large = 0;
  while (large < 100 && Publish(topic, 1000)) ++large;
  ASSERT_LT(large, 100);
  EXPECT_LT(budget_.level(), core::MemoryLevel::kRefuseSubscribers);

  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Publish(topic, 10)) << i;
  EXPECT_EQ(budget_.level(), core::MemoryLevel::kCalm);
}

}  // namespace
}  // namespace belfry::store
