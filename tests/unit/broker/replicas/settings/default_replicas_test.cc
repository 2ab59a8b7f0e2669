// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/default_replicas.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/replicas/remote/wanted_placement.h"
#include "broker/replicas/settings/shared_settings.h"
#include "broker/store/backup/restore_marker.h"
#include "broker/store/settings/settings_file.h"
#include "broker/store/settings/topic_change.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

class DefaultReplicas : public testing::Test {
 protected:
  using Source = store::ReplicasSource;
  static constexpr ReplayKind kOnDisk = ReplayKind::kDisk;

  void Set(const std::string& name, store::TopicChange change, Source source = Source::kUser) {
    change.name = name;
    change.is_filter = name.ends_with('>');
    change.replicas_source = source;
    rules_ = store::Changed(rules_, change).value();
  }
  // Through the shared settings, which must keep every part's precedence.
  void SetDefault(uint64_t replicas) {
    const auto next = WithDefaultReplicas(rules_, rules_.configuration(), replicas);
    SharedSettings shared;
    shared.Learn(rules_, "a");
    shared.ChangeInPlace(next, {"b", 1000});
    shared.PutInto(rules_);
    EXPECT_TRUE(rules_.run_time() == next);
  }
  uint64_t Of(std::string_view topic) const { return rules_.For(topic).settings.replicas; }
  std::string Pinned() const { return DescribePinnedReplicas(rules_, 3, /*only_fewer=*/true); }

  store::TopicRules rules_;
};

TEST_F(DefaultReplicas, SettingsThatNamedNoFactorFollowUpAndDown) {
  Set("alone.>", {.replay = kOnDisk});
  Set("alone.short.>", {.retain_messages = 5});
  Set("named", {.replay = kOnDisk});
  Set("filled.>", {.replay = kOnDisk, .replicas = 1}, Source::kDefault);
  for (const std::string name : {"again", "again.>"}) {
    Set(name, {.replay = ReplayKind::kNone});
    Set(name, {.replay = kOnDisk});
  }
  EXPECT_THAT(Pinned(), testing::HasSubstr("alone.> has 1, filled.> has 1, named has 1."));
  for (const uint64_t replicas : {3, 5, 1, 3}) {
    SetDefault(replicas);
    for (const auto* topic :
         {"alone.a", "alone.short.a", "named", "filled.a", "again", "again.a"}) {
      EXPECT_EQ(Of(topic), replicas) << topic;
    }
  }
  EXPECT_EQ(Pinned(), "");
}

TEST_F(DefaultReplicas, WhatAUserChoseStays) {
  rules_.SetConfiguration({{"table.>", {.replay = kOnDisk}}});
  Set("table.a", {.replay = kOnDisk, .keys = 5});
  Set("log.>", {.replay = kOnDisk});
  Set("log.own.>", {.replicas = 1});
  Set("log.own.more.>", {.replay = kOnDisk, .replicas = 1}, Source::kDefault);
  Set("log.fast", {.durability = Durability::kAsync});
  Set("log.fast.>", {.durability = Durability::kAsync});
  Set("fast.>", {.replay = kOnDisk, .durability = Durability::kAsync});
  Set("twice.>", {.replay = kOnDisk, .replicas = 1});
  Set("twice.>", {.replay = kOnDisk, .keys = 5});
  SetDefault(3);
  EXPECT_EQ(Of("log.a"), 3U);
  for (const auto* topic :
       {"table.a", "log.own.a", "log.own.more.a", "log.fast", "log.fast.a", "fast.a", "twice.a"}) {
    EXPECT_EQ(Of(topic), 1U) << topic;
  }
  EXPECT_EQ(Pinned(), "");
}

TEST_F(DefaultReplicas, WhatMayBeAUsersChoiceIsNamedUntilTheUserChooses) {
  Set("old.>", {.replay = kOnDisk, .replicas = 1}, Source::kUnknown);
  Set("wide.own.>", {.replay = kOnDisk, .replicas = 1});
  Set("wide.>", {.replay = kOnDisk, .overrides_narrower = true});
  SetDefault(3);
  EXPECT_EQ(Of("wide.own.a"), 1U);
  EXPECT_THAT(Pinned(), testing::HasSubstr("but old.> has 1, wide.> has 1."));
  Set("old.>", {.replicas = 1});
  Set("wide.>", {.replicas = 3});
  EXPECT_EQ(Pinned(), "");
}

TEST_F(DefaultReplicas, AWiderRuleFollowsBeneathANarrowerChoice) {
  Set("wide.one.>", {.replay = kOnDisk, .replicas = 1});
  Set("wide.five.>", {.replay = kOnDisk, .replicas = 5});
  Set("wide.fast.>", {.replay = kOnDisk, .durability = Durability::kAsync});
  Set("wide.>", {.replay = kOnDisk});
  SetDefault(3);
  EXPECT_THAT((std::array{Of("wide.one.a"), Of("wide.five.a"), Of("wide.fast.a"), Of("wide.a")}),
              testing::ElementsAre(1, 5, 1, 3));
}

TEST_F(DefaultReplicas, ARestoreOntoOneNodePinsNothing) {
  Set("three.>", {.replay = kOnDisk, .replicas = 3});
  Set("one.>", {.replay = kOnDisk, .replicas = 1});
  const test::TempFolder folder;
  const std::string path = store::SettingsFilePath(folder.path());
  ASSERT_EQ(store::WriteSettingsFile(path, rules_), Status());
  ASSERT_EQ(store::MarkRestored(folder.path()), Status());
  ASSERT_EQ(store::ReadSettingsFile(path, rules_), Status());
  EXPECT_EQ(Of("three.a"), 1U);
  SetDefault(3);
  EXPECT_EQ(Of("three.a"), 3U);
  EXPECT_EQ(Of("one.a"), 1U);
}

TEST_F(DefaultReplicas, ATopicThatStopsBeingAsyncFollowsUnlessAUserChoseOneReplica) {
  const auto ends_async = [this](const std::string& name) {
    return EndsAsync(
        rules_, {.name = name, .is_filter = name.ends_with('>'), .durability = Durability::kSync});
  };
  rules_.SetConfiguration({{"table.>", {.replay = kOnDisk, .durability = Durability::kAsync}}});
  Set("rule.>", {.replay = kOnDisk, .durability = Durability::kAsync});
  Set("chosen.>", {.replay = kOnDisk, .durability = Durability::kAsync, .replicas = 1});
  Set("sync.>", {.replay = kOnDisk});
  for (const auto* name : {"table.>", "table.a", "rule.>", "rule.a"}) {
    EXPECT_TRUE(ends_async(name)) << name;
  }
  for (const auto* name : {"chosen.>", "chosen.a", "sync.>"})
    EXPECT_FALSE(ends_async(name)) << name;
  Set("table.>", {.durability = Durability::kSync});
  SetDefault(3);
  EXPECT_EQ(Of("table.a"), 3U);
}

TEST_F(DefaultReplicas, ASingleReplicaIsReportedOnlyIfNobodyChoseIt) {
  Set("chosen.>", {.replay = kOnDisk, .replicas = 1});
  Set("fast.>", {.replay = kOnDisk, .durability = Durability::kAsync});
  EXPECT_EQ(DescribeSingleReplicas(rules_, {}, 3), "");
  Set("log.>", {.replay = kOnDisk});
  EXPECT_THAT(DescribeSingleReplicas(rules_, {}, 3), testing::HasSubstr("cluster replicas 3"));
  EXPECT_THAT(DescribeSingleReplicas(rules_, {}, 2), testing::HasSubstr("cluster add"));
}

TEST_F(DefaultReplicas, ATableThatIsOverriddenNeedsNoHome) {
  rules_.SetConfiguration({{"fast.>", {.replay = kOnDisk, .durability = Durability::kAsync}}});
  EXPECT_EQ(rules_.Example(IsSingleReplica), "fast.>");
  Set("fast.>", {.durability = Durability::kSync, .replicas = 3});
  EXPECT_FALSE(rules_.Any(IsSingleReplica));
}

}  // namespace
}  // namespace belfry::replicas
