// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/offline_rules.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

class OfflineRulesTest : public testing::Test {
 protected:
  static constexpr TopicSettings kDisk = {.replay = ReplayKind::kDisk};

  OfflineRulesTest() { std::filesystem::create_directory(folder_.Path("store")); }
  static TopicRules Rules(std::vector<FilterSettings> configuration) {
    TopicRules rules;
    rules.SetConfiguration(std::move(configuration));
    return rules;
  }
  // As the next start finds it.
  OfflineRules Read() {
    OfflineRules rules(path_);
    rules.Read();
    return rules;
  }

  const test::TempFolder folder_;
  const std::string path_ = folder_.Path("store/offline");
};

TEST_F(OfflineRulesTest, WithoutAnyEachTopicWasOnDisk) { EXPECT_TRUE(Read().OnDisk("a")); }

TEST_F(OfflineRulesTest, ATopicWasOnDiskIfItWasByAllThatHeld) {
  OfflineRules rules = Read();
  ASSERT_TRUE(rules.Add(Rules({{"a.*", kDisk}, {"b", kDisk}})).ok());
  TopicRules next = Rules({{"a.*", kDisk}, {"c", kDisk}});
  next.SetTopic("a.live", {});
  next.SetFilter("a.memory", {.replay = ReplayKind::kMemory});
  ASSERT_TRUE(rules.Add(next).ok());
  for (const OfflineRules& each : {rules, Read()}) {
    EXPECT_TRUE(each.OnDisk("a.x"));
    for (const char* topic : {"a.live", "a.memory", "b", "c", "d"}) {
      EXPECT_FALSE(each.OnDisk(topic)) << topic;
    }
  }
}

TEST_F(OfflineRulesTest, TopicsThatChangeOneByOneAreOneFile) {
  TopicRules held = Rules({{"a.*", kDisk}, {"a.*", {}}});
  held.SetTopic("b.disk", kDisk);
  held.SetTopic("b.forgotten", kDisk);
  for (int topic = 0; topic < 9; ++topic) {
    held.SetTopic(fmt::format("a.{}", topic), {});
    ASSERT_TRUE(Read().Add(held).ok());
    held.ForgetTopic(fmt::format("a.{}", topic));
  }
  held.ForgetTopic("b.forgotten");
  held.SetTopic("b.late", kDisk);
  ASSERT_TRUE(Read().Add(held).ok());
  EXPECT_FALSE(std::filesystem::exists(path_ + "/1"));
  const OfflineRules rules = Read();
  for (const char* topic : {"a.9", "b.disk"}) EXPECT_TRUE(rules.OnDisk(topic)) << topic;
  for (const char* topic : {"a.0", "a.8", "b.forgotten", "b.late"}) {
    EXPECT_FALSE(rules.OnDisk(topic)) << topic;
  }
}

TEST_F(OfflineRulesTest, AChangeKeepsWhatHeldBeforeToo) {
  OfflineRules rules = Read();
  ASSERT_TRUE(rules.Change({}, Rules({{"a", kDisk}})).ok());
  EXPECT_FALSE(Read().OnDisk("a"));
}

TEST_F(OfflineRulesTest, WhatCannotBeReadSaysThatNothingWasOnDisk) {
  ASSERT_TRUE(Read().Add(Rules({{"a", kDisk}})).ok());
  std::ofstream(path_ + "/0", std::ios::app) << "?";
  EXPECT_FALSE(Read().OnDisk("a"));
}

TEST_F(OfflineRulesTest, ClearedTheyAreGone) {
  OfflineRules rules = Read();
  ASSERT_TRUE(rules.Add({}).ok());
  rules.Clear();
  EXPECT_TRUE(rules.OnDisk("a"));
  EXPECT_TRUE(Read().OnDisk("a"));
  EXPECT_TRUE(std::filesystem::is_empty(folder_.Path("store")));
}

TEST_F(OfflineRulesTest, WithoutAStoreNothingIsWritten) {
  std::filesystem::remove(folder_.Path("store"));
  EXPECT_TRUE(Read().Add({}).ok());
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
}

TEST_F(OfflineRulesTest, WhatCannotBeWrittenIsAnError) {
  std::ofstream(path_) << "a file where the folder should be";
  OfflineRules rules(path_);
  EXPECT_FALSE(rules.Add(Rules({{"a", kDisk}})).ok());
  EXPECT_FALSE(rules.Change(Rules({{"a", kDisk}}), {}).ok());
  TopicSettings longer = kDisk;
  longer.retain_messages = 9;
  const TopicSettings memory = {.replay = ReplayKind::kMemory};
  TopicRules same = Rules({{"chat.*", memory}, {"a", longer}, {"a", memory}, {">", {}}});
  same.SetTopic("b", memory);
  EXPECT_TRUE(rules.Change(Rules({{"a", kDisk}}), same).ok())
      << "nothing changes of what is on disk";
}

}  // namespace
}  // namespace belfry::store
