// SPDX-License-Identifier: Apache-2.0
#include "common/topic/group_topics.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry {
namespace {

TEST(ShortenReason, SplitsNoCharacter) {
  EXPECT_EQ(ShortenReason("no such card"), "no such card");
  EXPECT_EQ(ShortenReason(std::string(500, 'x')).size(), 400U);
  for (const std::string character : {"é", "€", "😀"}) {
    for (size_t before = 396; before <= 400; ++before) {
      const bool fits = before + character.size() <= 400;
      const std::string reason = std::string(before, 'x') + character + character + character;
      const size_t kept = ShortenReason(reason).size() - before;
      EXPECT_EQ(kept % character.size(), 0U) << before << character;
      EXPECT_EQ(kept != 0, fits) << before << character;
    }
  }
}

TEST(ShortenReason, KeepsBytesThatAreNoText) {
  EXPECT_EQ(ShortenReason(std::string(500, '\x80')).size(), 397U);
}

}  // namespace
}  // namespace belfry
