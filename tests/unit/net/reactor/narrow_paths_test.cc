// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/narrow_paths.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace belfry::reactor {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

const Instant kStart = Instant(std::chrono::hours(5));

TEST(NarrowPaths, ALimitAppliesOnlyToItsHost) {
  NarrowPaths paths;
  EXPECT_EQ(paths.PacketBytes("10.0.0.1", kStart), 0u);
  paths.Narrow("10.0.0.1", 0, kStart);
  EXPECT_EQ(paths.PacketBytes("10.0.0.1", kStart), NarrowPaths::kFirstBytes);
  EXPECT_EQ(paths.PacketBytes("10.0.0.2", kStart), 0u);
  EXPECT_THAT(paths.TakeNews(), ElementsAre("10.0.0.1"));
  EXPECT_THAT(paths.TakeNews(), IsEmpty());
}

TEST(NarrowPaths, AreNarrowedOnceForConnectionsThatFailTogether) {
  NarrowPaths paths;
  for (int i = 0; i < 3; ++i) paths.Narrow("h", 0, kStart);
  EXPECT_EQ(paths.PacketBytes("h", kStart), NarrowPaths::kFirstBytes);
  EXPECT_EQ(paths.found(), 1u);
}

TEST(NarrowPaths, GetNarrowerWhileSmallPacketsAreLostToo) {
  NarrowPaths paths;
  size_t before = 0;
  for (size_t bytes : {1200, 600, 300, 300}) {
    paths.Narrow("h", before, kStart);
    EXPECT_EQ(paths.PacketBytes("h", kStart), bytes);
    before = bytes;
  }
}

TEST(NarrowPaths, ALimitExpires) {
  NarrowPaths paths;
  paths.Narrow("h", 0, kStart);
  EXPECT_NE(paths.PacketBytes("h", kStart + NarrowPaths::kForgetAfter - Duration(1)), 0u);
  EXPECT_EQ(paths.PacketBytes("h", kStart + NarrowPaths::kForgetAfter), 0u);
}

TEST(NarrowPaths, AFullTableEvictsTheOldestHost) {
  NarrowPaths paths;
  for (size_t i = 0; i <= NarrowPaths::kHostsMax; ++i) {
    paths.Narrow(std::to_string(i), 0, kStart + Duration(i));
  }
  EXPECT_EQ(paths.PacketBytes("0", kStart), 0u);
  EXPECT_NE(paths.PacketBytes("1", kStart), 0u);
}

}  // namespace
}  // namespace belfry::reactor
