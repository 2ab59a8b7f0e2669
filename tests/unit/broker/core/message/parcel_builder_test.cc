// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/parcel_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "tests/support/hand_driven_node.h"

namespace belfry::core {
namespace {

using testing::ElementsAre;

// Returns "key=payload" for each message.
std::vector<std::string> MessagesOf(const Parcel& parcel) {
  std::vector<std::string> messages;
  ForEachMessage(parcel, [&](std::string_view encoded) {
    wire::MessageView view;
    EXPECT_TRUE(wire::MessageView::Parse(encoded, &view));
    EXPECT_EQ(view.topic, parcel.topic());
    messages.push_back(std::string(view.key) + "=" + std::string(view.payload));
  });
  return messages;
}

class ParcelBuilderTest : public testing::Test {
 protected:
  bool Add(std::string_view payload, std::string_view key = "") {
    wire::PublishView publish = test::Message("town.square", payload);
    publish.key = key;
    return builder_.Add(publish, {.time_unix_us = 7, .publisher = "ann", .budget = &budget_});
  }

  MemoryBudget budget_{0, 1};
  ParcelBuilder builder_{budget_};
};

TEST_F(ParcelBuilderTest, OneMessageIsARecordAndSeveralAreAGroup) {
  ASSERT_TRUE(Add("1", "k"));
  const Parcel one = builder_.Take();
  EXPECT_FALSE(one.is_group());
  EXPECT_THAT(MessagesOf(one), ElementsAre("k=1"));

  ASSERT_TRUE(Add("2"));
  ASSERT_TRUE(Add("3", "k"));
  ASSERT_TRUE(builder_.Add(Ref<const Record>::Share(one.record())));
  const Parcel several = builder_.Take();
  EXPECT_TRUE(builder_.empty());
  EXPECT_EQ(several.messages(), 3u);
  EXPECT_THAT(MessagesOf(several), ElementsAre("=2", "k=3", "k=1"));
}

TEST_F(ParcelBuilderTest, AGroupTakenApartHasTheSameMessages) {
  for (const std::string payload : {"1", "2", "3"}) ASSERT_TRUE(Add(payload, "k" + payload));
  const Parcel parcel = builder_.Take();
  std::vector<std::string> keys;
  for (const Ref<const Record>& record : parcel.group().records()) {
    EXPECT_EQ(record->topic(), "town.square");
    EXPECT_EQ(record->time_unix_us(), 7);
    keys.emplace_back(record->key());
  }
  EXPECT_THAT(keys, ElementsAre("k1", "k2", "k3"));
  EXPECT_EQ(parcel.group().records().data(), parcel.group().records().data());
}

// Reactors share groups, and any of them may be the first to split one.
TEST_F(ParcelBuilderTest, ThreadsThatTakeAGroupApartGetTheSameRecords) {
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Add(std::to_string(i)));
  const Parcel parcel = builder_.Take();
  std::vector<const Record*> seen(4);
  std::vector<std::thread> threads;
  for (const Record*& first : seen) {
    threads.emplace_back([&] { first = parcel.group().records().front().get(); });
  }
  for (std::thread& thread : threads) thread.join();
  for (const Record* first : seen) EXPECT_EQ(first, seen.front());
}

TEST_F(ParcelBuilderTest, LargeMessagesAreNotGrouped) {
  const std::string large(5000, 'x');
  ASSERT_TRUE(Add(large));
  EXPECT_FALSE(Add("small"));
  builder_.Take();
  ASSERT_TRUE(Add("small"));
  EXPECT_FALSE(Add(large));
  EXPECT_THAT(MessagesOf(builder_.Take()), ElementsAre("=small"));
}

TEST_F(ParcelBuilderTest, AGroupFitsIntoAFrame) {
  const std::string payload(4000, 'x');
  while (Add(payload)) {
  }
  const Parcel parcel = builder_.Take();
  EXPECT_LE(parcel.framed_bytes(), kFrameRecordBytesMax);
  EXPECT_GT(parcel.framed_bytes(), kFrameRecordBytesMax - 2 * payload.size());
}

TEST_F(ParcelBuilderTest, AParcelIsChargedToTheBudgetUntilItIsDestroyed) {
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Add("0123456789"));
  Parcel parcel = builder_.Take();
  EXPECT_GE(budget_.charged(), parcel.framed_bytes());
  const size_t together = budget_.charged();
  (void)parcel.group().records();
  EXPECT_GT(budget_.charged(), together);
  parcel = {};
  EXPECT_EQ(budget_.charged(), 0u);
}

}  // namespace
}  // namespace belfry::core
