// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/catalog_cache.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/support/replay_node.h"

namespace belfry::core {
namespace {

class CatalogCacheTest : public testing::Test {
 protected:
  const ReplayCatalog::Entry& Open(std::string_view topic) {
    return cache_.Open(node_.catalog(), topic);
  }
  // How often the catalog is asked while each of so many topics is published to, in turn.
  size_t AskedFor(size_t topics) {
    const size_t before = node_.catalog().opened();
    for (size_t i = 0; i < topics; ++i) {
      EXPECT_FALSE(Open("live." + std::to_string(i)).replay);
    }
    return node_.catalog().opened() - before;
  }

  test::ReplayNode node_;
  CatalogCache cache_;
};

TEST_F(CatalogCacheTest, OneTopicTooManyDoesNotMakeItForgetTheOthers) {
  constexpr size_t kTopics = CatalogCache::kGeneration + 1;
  EXPECT_EQ(AskedFor(kTopics), kTopics);
  for (int round = 0; round < 3; ++round) EXPECT_LE(AskedFor(kTopics), 10u);
}

TEST_F(CatalogCacheTest, TopicsThatNobodyUsesAreForgottenInTime) {
  Instant now{};
  EXPECT_EQ(AskedFor(10), 10u);
  for (int round = 0; round < 2; ++round) {
    cache_.Tick(now += CatalogCache::kGenerationTime);
    EXPECT_EQ(AskedFor(3), 0u);
  }
  EXPECT_EQ(AskedFor(10), 7u);
}

TEST_F(CatalogCacheTest, AsksAnewWhenTheCatalogHasChanged) {
  EXPECT_TRUE(Open("log.a").topic);
  EXPECT_FALSE(Open("live").replay);
  EXPECT_EQ(node_.catalog().opened(), 2u);
  Open("log.a");
  Open("live");
  EXPECT_EQ(node_.catalog().opened(), 2u);
  node_.catalog().set_offline(true);
  EXPECT_EQ(Open("log.a").error, ErrorCode::kStoreOffline);
  EXPECT_EQ(Open("log.a").error, ErrorCode::kStoreOffline);
  EXPECT_EQ(node_.catalog().opened(), 3u);
}

TEST_F(CatalogCacheTest, AsksAnewForALogThatWasDeleted) {
  const Epoch epoch = Open("log.a").topic->epoch();
  node_.log().Delete("log.a", {});
  EXPECT_NE(Open("log.a").topic->epoch(), epoch);
  EXPECT_FALSE(Open("log.a").topic->dead());
  EXPECT_EQ(node_.catalog().opened(), 2u);
}

}  // namespace
}  // namespace belfry::core
