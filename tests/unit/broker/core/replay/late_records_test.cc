// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/late_records.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/support/hand_driven_node.h"

namespace belfry::core {
namespace {

// Topics whose names begin with "m" are in memory.
class ReplicatedTopics final : public ReplayCatalog {
 public:
  bool shared() const override { return true; }
  Entry Open(std::string_view topic) override { return Find(topic); }
  Entry Find(std::string_view topic) const override {
    return {.replay = true, .in_memory = topic.starts_with('m'), .replicas = 3};
  }
  bool OnlyReplay(FilterView /*filter*/) const override { return true; }
  void List(FilterView /*filter*/, Query /*query*/,
            std::function<void(Listing)> done) const override {
    done({});
  }
  void Delete(std::string /*topic*/, std::function<void(Status)> done) override { done({}); }
  std::vector<StorePosition> committed() const override { return {}; }
  ErrorCode health() const override { return ErrorCode::kNone; }
};

class LateRecordsTest : public testing::Test {
 protected:
  bool IsLate(const std::string& topic, Position at, int64_t time_unix_us = 0) {
    return Check(topic, at, time_unix_us).is_late;
  }
  RecordOrder::Verdict Check(const std::string& topic, Position at, int64_t time_unix_us = 0) {
    const Ref<Record> record = Record::Encode(test::Message(topic, "x"), {time_unix_us});
    record->Place(at);
    return late_.Check(*record, interest_version_, /*cut=*/0);
  }

  ReplicatedTopics catalog_;
  ReplayCatalog* const node_catalog_ = &catalog_;
  LateRecords late_{node_catalog_};
  uint64_t interest_version_ = 5;
};

TEST_F(LateRecordsTest, ARecordIsLateBehindAHigherOffsetOfItsOwnTopic) {
  EXPECT_FALSE(IsLate("a", {7, 4}));
  EXPECT_FALSE(IsLate("b", {8, 1}));
  EXPECT_TRUE(IsLate("a", {7, 1}));
  EXPECT_FALSE(IsLate("a", {7, 5}));
}

TEST_F(LateRecordsTest, ARecordOfAnEarlierLogInMemoryIsLate) {
  EXPECT_FALSE(IsLate("m", {2, 0}, 200));
  EXPECT_TRUE(IsLate("m", {1, 9}, 100));
  EXPECT_FALSE(IsLate("m", {2, 1}, 150));
  EXPECT_FALSE(IsLate("m", {3, 0}, 300));
}

TEST_F(LateRecordsTest, SkippedOffsetsAreReportedBeforeTheNextRecordAndOnlyOnce) {
  EXPECT_EQ(Check("a", {7, 4}).lost, 0U);
  interest_version_ = 9;
  const RecordOrder::Verdict next = Check("a", {7, 8});
  EXPECT_EQ(next.lost, 3U);
  EXPECT_EQ(next.through, 5U);
  const RecordOrder::Verdict late = Check("a", {7, 5});
  EXPECT_EQ(late.after, 5U);
  EXPECT_EQ(late.through, 9U);
}

TEST_F(LateRecordsTest, OffsetsThatALinkHasReportedGetNoSecondGap) {
  Check("a", {7, 0});
  late_.OnReported("a", 2);
  EXPECT_EQ(Check("a", {7, 3}).lost, 0U);
  EXPECT_EQ(Check("a", {7, 5}).lost, 1U);
}

TEST_F(LateRecordsTest, OlderMessagesOfARestoredLogAreNotLate) {
  EXPECT_FALSE(IsLate("a", {1, 9}, 200));
  EXPECT_FALSE(IsLate("a", {2, 0}, 100));
}

TEST_F(LateRecordsTest, OnlyTheRecentTopicsAreRemembered) {
  const auto pass = [this](const std::string& prefix, size_t topics) {
    for (size_t i = 0; i < topics; ++i) IsLate(prefix + std::to_string(i), {1, 0});
  };
  EXPECT_FALSE(IsLate("a", {7, 4}));
  pass("first.", LateRecords::kTopicsMin);
  EXPECT_TRUE(IsLate("a", {7, 1}));
  pass("second.", 2 * LateRecords::kTopicsMin);
  EXPECT_FALSE(IsLate("a", {7, 2}));
}

}  // namespace
}  // namespace belfry::core
