// SPDX-License-Identifier: Apache-2.0
#include "common/topic/mercure_subscriptions.h"

#include <gtest/gtest.h>

namespace belfry {
namespace {

std::string Selected(std::string_view rest, bool is_pattern = true) {
  const auto filter = SubscriptionsAt(std::string(kSubscriptionsPath).append(rest), is_pattern);
  if (!filter) return "none";
  return filter->kind == FilterKind::kGlob ? "all" : filter->text;
}

TEST(SubscriptionsAt, AreThoseOfOneTopic) {
  for (const char* const rest : {"/exact/a%2F1", "/:match_type/a%2f1/:subscriber",
                                 "/:match_type/a%2F1{/:subscriber}?", "/exact/a%2F1/*"}) {
    EXPECT_EQ(Selected(rest), "mercure.subscriptions.a/1") << rest;
  }
  EXPECT_EQ(Selected("/exact/*", /*is_pattern=*/false), "mercure.subscriptions.*");
}

TEST(SubscriptionsAt, AreThoseOfAllTopics) {
  for (const char* const rest : {"/*", "/exact/*", "/:match_type/:match/:subscriber"}) {
    EXPECT_EQ(Selected(rest), "all") << rest;
  }
}

// A token would permit more than it says.
TEST(SubscriptionsAt, AreNoneOfAPatternThatSelectsOnlySome) {
  for (const char* const rest :
       {"", "/exact", "/exact/a/ann", "/exact/a*", "/exact/:match(a|b)", "/exact/a/:who(ann)",
        "/urlpattern/a", "/exact/a%2", "x/exact/a"}) {
    EXPECT_EQ(Selected(rest), "none") << rest;
  }
  EXPECT_EQ(Selected("/:type/a", /*is_pattern=*/false), "none");
}

TEST(PathSegment, IsEncodedAsPhpDoes) {
  EXPECT_EQ(EncodePathSegment("a/1 +~é"), "a%2F1%20%2B~%C3%A9");
  EXPECT_EQ(DecodePathSegment("a%2F1%20+~%C3%A9"), "a/1 +~é");
}

}  // namespace
}  // namespace belfry
