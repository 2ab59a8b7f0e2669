// SPDX-License-Identifier: Apache-2.0
#include "common/workers.h"

#include <gtest/gtest.h>

#include <atomic>

namespace belfry::store {
namespace {

TEST(Workers, OneThreadKeepsTheOrderAndTheEndRunsAll) {
  std::vector<int> seen;
  {
    Workers workers("test", 1);
    for (int i = 0; i < 1000; ++i) {
      workers.Post([&, i] { seen.push_back(i); });
    }
  }
  ASSERT_EQ(seen.size(), 1000u);
  for (int i = 0; i < 1000; ++i) EXPECT_EQ(seen[i], i);
}

TEST(Workers, WorkMayPostWork) {
  std::atomic<int> ran{0};
  {
    Workers workers("test", 3);
    for (int i = 0; i < 100; ++i) {
      workers.Post([&] { workers.Post([&] { ++ran; }); });
    }
  }
  EXPECT_EQ(ran, 100);
}

}  // namespace
}  // namespace belfry::store
