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

  ManualClock clock_;
  core::MemoryBudget budget_{kLimit, 1};
  MemoryLog log_{*this,
                 clock_,
                 {.dispatcher = [](const auto& /*task*/) {},
                  .readers = [](const auto& /*task*/) {},
                  .budget = &budget_,
                  .empty_logs = {.kept = 0}}};

 private:
  void OnCommits(std::vector<core::Commit> /*commits*/) override {}
};

TEST_F(MemoryLogTest, ForgetsALogThatNeverGotAMessage) {
  log_.Create("refused", {});
  ASSERT_TRUE(Publish(log_.Create("stored", {}), 1));
  for (int second = 0; second < 3; ++second) {
    clock_.Advance(std::chrono::seconds(1));
    log_.Trim({});
  }
  EXPECT_FALSE(log_.Find("refused"));
  EXPECT_TRUE(log_.Find("stored"));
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
