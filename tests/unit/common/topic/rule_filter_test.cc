// SPDX-License-Identifier: Apache-2.0
#include "common/topic/rule_filter.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry {
namespace {

TEST(RuleFilter, AGlobIsNeverTakenForAWildcardFilter) {
  const std::string glob = RuleOfGlob("chat.*");
  EXPECT_TRUE(RuleFilter::Of(glob).Matches("chat.eu.lobby"));
  EXPECT_FALSE(RuleFilter::Of("chat.*").Matches("chat.eu.lobby"));
  EXPECT_FALSE(RuleFilter::Of("glob:chat.*").Matches("chat.eu"));
  EXPECT_EQ(ShownRule(glob), "glob:chat.*");
  EXPECT_EQ(ShownRule("chat.*"), "chat.*");
  EXPECT_EQ(ValidateRule(glob), Status());
  EXPECT_FALSE(ValidateFilter({FilterKind::kWildcard, glob}, 100).ok()) << "as older nodes check";
}

TEST(RuleFilter, AnOverlapHasTheTopicsOfBoth) {
  const std::string both = RuleFilter::Intersect("*.eu", RuleOfGlob("chat:*"));
  const RuleFilter overlap = RuleFilter::Of(both);
  EXPECT_TRUE(overlap.is_overlap());
  EXPECT_TRUE(overlap.Matches("chat:1.eu"));
  EXPECT_FALSE(overlap.Matches("chat:1"));
  EXPECT_FALSE(overlap.Matches("news.eu"));
  EXPECT_TRUE(RuleFilter::Of("*.eu").Covers(overlap));
  EXPECT_EQ(ValidateRule(both), Status());
  EXPECT_EQ(RuleFilter::Intersect(RuleOfGlob("c*"), RuleOfGlob("chat:*")), RuleOfGlob("chat:*"));
}

TEST(RuleFilter, SomeGlobsAreRefused) {
  for (const char* glob : {"", "a\n*", "a\037b", "$s*", "belfry.*", "\xff*"}) {
    EXPECT_EQ(ValidateRuleGlob(glob).code(), StatusCode::kInvalidArgument) << glob;
  }
}

}  // namespace
}  // namespace belfry
