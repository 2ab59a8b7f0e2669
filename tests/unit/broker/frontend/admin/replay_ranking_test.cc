// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/replay_ranking.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/store/log/memory_log.h"
#include "tests/support/replay_node.h"

namespace belfry::frontend::admin {
namespace {

using testing::ElementsAre;

class ReplayRankingTest : public testing::Test {
 protected:
  Ref<const core::ReplayTopic> Topic(std::string_view name, uint64_t bytes) {
    Ref<const core::ReplayTopic> topic = node_.log().Create(name, {});
    topic->SetBytes(bytes);
    return topic;
  }
  static std::vector<std::string> Names(const ReplayRanking& ranking) {
    std::vector<std::string> names;
    for (const ReplayRanking::Place& place : ranking.places()) names.push_back(place.topic->name());
    return names;
  }

  test::ReplayNode node_;
};

TEST_F(ReplayRankingTest, ReadersThatAreBehindComeFirstThenTheLargest) {
  ReplayRanking ranking(3);
  ranking.Add(Topic("log.small", 1), 0);
  ranking.Add(Topic("log.large", 1000), 0);
  ranking.Add(Topic("log.behind", 2), 5);
  ranking.Add(Topic("log.far", 1), 500);
  EXPECT_THAT(Names(ranking), ElementsAre("log.far", "log.behind", "log.large"));
}

TEST_F(ReplayRankingTest, ATopicStandsOnceWithItsSlowestReader) {
  ReplayRanking ranking(2);
  const auto a = Topic("log.a", 1);
  const auto b = Topic("log.b", 1);
  for (const uint64_t behind : {3, 9, 4}) ranking.Add(a, behind);
  EXPECT_THAT(Names(ranking), ElementsAre("log.a"));
  ranking.Add(b, 5);
  EXPECT_THAT(Names(ranking), ElementsAre("log.a", "log.b"));
  EXPECT_EQ(ranking.places()[0].behind, 9u);
  ranking.Add(b, 10);
  EXPECT_THAT(Names(ranking), ElementsAre("log.b", "log.a"));
}

TEST_F(ReplayRankingTest, AReaderMayHaveAnotherHandleOfTheLog) {
  ReplayRanking ranking(2);
  ranking.Add(Topic("log.a", 1000), 0);
  // As those of logs that several nodes keep.
  const auto handle = Ref<const core::ReplayTopic>::Adopt(
      new core::ReplayTopic(node_.log(), "log.a", /*epoch=*/1, /*id=*/1));
  ranking.Add(handle, 5);
  ASSERT_THAT(Names(ranking), ElementsAre("log.a"));
  EXPECT_EQ(ranking.places()[0].behind, 5u);
  EXPECT_EQ(ranking.places()[0].bytes, 1000u);
}

TEST_F(ReplayRankingTest, WhoWasPushedOutComesBackWithASlowerReader) {
  ReplayRanking ranking(1);
  const auto a = Topic("log.a", 1);
  ranking.Add(a, 1);
  ranking.Add(Topic("log.b", 1), 2);
  ReplayRanking other(1);
  other.Add(a, 3);
  ranking.Add(other);
  EXPECT_THAT(Names(ranking), ElementsAre("log.a"));
}

}  // namespace
}  // namespace belfry::frontend::admin
