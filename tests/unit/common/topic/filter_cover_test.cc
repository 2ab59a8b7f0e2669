// SPDX-License-Identifier: Apache-2.0
#include "common/topic/filter_cover.h"

#include <gtest/gtest.h>

#include <bitset>
#include <string>
#include <utility>
#include <vector>

namespace belfry {
namespace {

bool WildcardCovers(std::string_view outer, std::string_view inner) {
  return Covers(outer, {FilterKind::kWildcard, inner});
}
bool WildcardMeets(std::string_view left, std::string_view right) {
  return Meets(left, {FilterKind::kWildcard, right});
}

TEST(FilterCover, OfWildcards) {
  EXPECT_TRUE(WildcardCovers("orders.>", "orders.*.eu"));
  EXPECT_TRUE(WildcardCovers("orders.>", "orders.>"));
  EXPECT_TRUE(WildcardCovers(">", "*"));
  EXPECT_TRUE(WildcardCovers("*.*", "a.*"));
  EXPECT_FALSE(WildcardCovers("orders.*", "orders.>"));
  EXPECT_FALSE(WildcardCovers("orders.>", "orders"));
  EXPECT_FALSE(WildcardCovers("a.b", "a.*"));
  EXPECT_FALSE(WildcardCovers("a", "a.b"));
  EXPECT_TRUE(WildcardMeets("orders.*", "*.eu"));
  EXPECT_TRUE(WildcardMeets("a.>", "*.*.c"));
  EXPECT_FALSE(WildcardMeets("orders.*", "orders"));
  EXPECT_FALSE(WildcardMeets("orders.>", "orders"));
  EXPECT_FALSE(WildcardMeets("a.b", "a.c"));
}

TEST(FilterCover, OfLiteralsTakesSignsAsTheyAre) {
  EXPECT_TRUE(Covers("a.*", {FilterKind::kLiteral, "a.>"}));
  EXPECT_FALSE(Covers("a.b", {FilterKind::kLiteral, "a.*"}));
  EXPECT_TRUE(Meets("a.>", {FilterKind::kLiteral, "a.*"}));
}

TEST(FilterCover, OfGlobsLooksAtTheLiteralPrefix) {
  EXPECT_TRUE(Covers("a.>", {FilterKind::kGlob, "a.b*"}));
  EXPECT_TRUE(Covers(">", {FilterKind::kGlob, "*"}));
  EXPECT_TRUE(Covers("*.>", {FilterKind::kGlob, "a.*"}));
  EXPECT_FALSE(Covers("a.>", {FilterKind::kGlob, "a*"}));
  EXPECT_FALSE(Covers("a.*", {FilterKind::kGlob, "a.*"}));
  EXPECT_TRUE(Meets("abc", {FilterKind::kGlob, "a*"}));
  EXPECT_FALSE(Meets("b.*", {FilterKind::kGlob, "a*"}));
  EXPECT_TRUE(Meets("b", {FilterKind::kGlob, "*"}));
}

// All topics and filters of few segments over a small alphabet, against the definition. An "x"
// stands for every segment that no filter names.
std::vector<std::string> AllOf(const std::vector<std::string>& words, size_t segments_max) {
  std::vector<std::string> all = words;
  size_t begin = 0;
  for (size_t length = 1; length < segments_max; ++length) {
    const size_t end = all.size();
    for (size_t i = begin; i < end; ++i) {
      for (const std::string& word : words) {
        all.push_back(all[i] + '.' + word);
      }
    }
    begin = end;
  }
  return all;
}

std::vector<std::string> Filters() {
  std::vector<std::string> filters;
  for (const std::string& stem : AllOf({"a", "b", "*", ">"}, 3)) {
    if (ValidateFilter({FilterKind::kWildcard, stem}, 100).ok()) filters.push_back(stem);
  }
  return filters;
}

TEST(FilterCover, IsExactForWildcards) {
  const std::vector<std::string> topics = AllOf({"a", "b", "x"}, 5);
  for (const std::string& left : Filters()) {
    for (const std::string& right : Filters()) {
      bool covers = true;
      bool meets = false;
      for (const std::string& topic : topics) {
        const bool in_left = Matches({FilterKind::kWildcard, left}, topic);
        const bool in_right = Matches({FilterKind::kWildcard, right}, topic);
        covers &= in_left || !in_right;
        meets |= in_left && in_right;
      }
      ASSERT_EQ(WildcardCovers(left, right), covers) << left << " covers " << right;
      ASSERT_EQ(WildcardMeets(left, right), meets) << left << " meets " << right;
    }
  }
}

TEST(FilterCover, IsOnTheSafeSideForGlobs) {
  const std::vector<std::string> topics = AllOf({"a", "b", "x", ""}, 4);
  for (const std::string& wildcard : Filters()) {
    for (const char* glob : {"a*", "a.*", "a.b*", "*", "?", "[ab].x", "a.b.x", "a.?.", "\\a.*"}) {
      for (const std::string& topic : topics) {
        const bool in_glob = Matches({FilterKind::kGlob, glob}, topic);
        const bool in_wildcard = Matches({FilterKind::kWildcard, wildcard}, topic);
        if (in_glob && !in_wildcard) {
          ASSERT_FALSE(Covers(wildcard, {FilterKind::kGlob, glob})) << wildcard << " " << glob;
        }
        if (in_glob && in_wildcard) {
          ASSERT_TRUE(Meets(wildcard, {FilterKind::kGlob, glob})) << wildcard << " " << glob;
        }
      }
    }
  }
}

// All texts of up to `length` of these pieces.
std::vector<std::string> Joined(const std::vector<std::string>& pieces, size_t length) {
  std::vector<std::string> all = pieces;
  for (size_t begin = 0; --length > 0;) {
    for (const size_t end = all.size(); begin < end; ++begin) {
      for (const std::string& piece : pieces) all.push_back(std::string(all[begin]).append(piece));
    }
  }
  return all;
}

TEST(FilterCover, PatternsMeetIfSomeTopicMatchesBoth) {
  const std::vector<std::string> topics = Joined({"a", "b", "."}, 7);
  const std::vector<std::string> globs = Joined({"a", ".", "*", "?"}, 3);
  const std::vector<std::string> wildcards = {"a", "b", "*", ">", "a.*", "*.a", "a.>", "*.*", "b.b"};
  std::vector<std::pair<FilterView, std::bitset<4096>>> filters;
  for (const std::string& glob : globs) filters.push_back({{FilterKind::kGlob, glob}, {}});
  for (const std::string& one : wildcards) filters.push_back({{FilterKind::kWildcard, one}, {}});
  for (auto& [filter, matched] : filters) {
    for (size_t i = 0; i < topics.size(); ++i) matched[i] = Matches(filter, topics[i]);
  }
  for (const auto& [left, of_left] : filters) {
    for (const auto& [right, of_right] : filters) {
      ASSERT_EQ(PatternsMeet(left, right), (of_left & of_right).any())
          << left.text << " " << right.text;
      if (left.kind == FilterKind::kGlob && GlobCovers(left.text, right)) {
        ASSERT_TRUE((of_right & ~of_left).none()) << left.text << " covers " << right.text;
      }
    }
  }
}

TEST(FilterCover, PatternsMeetWhenInDoubtAboutAClass) {
  const auto meet = [](std::string_view left, std::string_view right) {
    return PatternsMeet({FilterKind::kGlob, left}, {FilterKind::kGlob, right});
  };
  EXPECT_TRUE(meet("a[bc]", "ac"));
  EXPECT_TRUE(meet("a[\\]]x", "a]x"));
  EXPECT_TRUE(meet("a[b", "ab"));
  EXPECT_TRUE(meet("a\\*", "a?"));
  EXPECT_FALSE(meet("a\\*", "ab"));
  EXPECT_FALSE(meet("a[bc]:1", "a?:2"));
}

}  // namespace
}  // namespace belfry
