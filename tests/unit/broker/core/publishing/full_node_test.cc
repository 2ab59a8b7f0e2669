// SPDX-License-Identifier: Apache-2.0
//
// Publishes to in-memory topics while the node is short of memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/core/session/session.h"
#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"

namespace belfry::core {
namespace {

class FullNodeTest : public testing::Test {
 protected:
  static constexpr size_t kLimit = 8 << 20;

  FullNodeTest() {
    node_.catalog().settings().keys = 1'000'000;
    EXPECT_TRUE(session_.TakeProducer("producer"));
  }

  // Returns false if the put is refused for memory. An empty value removes the entry.
  bool Put(const std::string& topic, int key, size_t bytes) {
    const std::string name = std::to_string(key);
    const std::string value(bytes, 'x');
    wire::PublishView publish = test::Message(topic, value);
    publish.key = name;
    session_.Publish(publish, ++sequence_);
    session_.EndPublishBatch();
    node_.Settle();
    return testing::PrintToString(sink_.Take()).find("NODE_MEMORY") == std::string::npos;
  }
  void FillLargeTopic() {
    int key = 0;
    while (key < 10'000 && Put("log.large", key, 4000)) ++key;
    ASSERT_GT(key, 100);
    ASSERT_LT(memory().used(), kLimit);
  }
  MemoryBudget& memory() { return node_.node().node.memory; }

  test::ReplayNode node_{{.memory_limit = kLimit}};
  test::RecordingSink sink_;
  Session session_{node_.broker().session_host(), sink_, {}};
  uint64_t sequence_ = 0;
};

TEST_F(FullNodeTest, TheLargestTopicStopsGrowingWhileOthersAcceptPublishes) {
  FillLargeTopic();
  EXPECT_TRUE(Put("log.small", 0, 1000));
  EXPECT_TRUE(Put("live", 0, 1000));
  EXPECT_EQ(node_.log().stats().duplicates, 0u);
}

TEST_F(FullNodeTest, RemovalsAlwaysPass) {
  FillLargeTopic();
  memory().ObserveOther(2 * kLimit);
  node_.Settle();
  EXPECT_FALSE(Put("log.small", 0, 1));
  EXPECT_TRUE(Put("log.large", 0, 0));
}

TEST_F(FullNodeTest, ADeletedTopicMakesRoom) {
  FillLargeTopic();
  node_.log().Delete("log.large", {});
  node_.catalog().RaiseVersion();
  node_.Settle();
  EXPECT_EQ(node_.log().stats().held_bytes, 0u);
  EXPECT_TRUE(Put("log.large", 0, 1000));
}

}  // namespace
}  // namespace belfry::core
