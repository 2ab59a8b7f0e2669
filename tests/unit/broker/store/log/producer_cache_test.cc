// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/producer_cache.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/support/counted_heap.h"

namespace belfry::store {
namespace {

using Verdict = ProducerWindow::Verdict;

ProducerWindow Unknown() { return {}; }
bool Exists(uint64_t /*topic*/) { return true; }

// So many batches of this producer on the topic, one sequence each.
void Store(ProducerCache& cache, uint64_t topic, std::string_view producer, uint64_t batches) {
  for (uint64_t i = 1; i <= batches; ++i) {
    cache.Use(topic, producer, Unknown);
    cache.Add({.sequences = {{i, 1}}, .base = i});
  }
}

TEST(ProducerCache, KnowsEachProducerOnEachTopic) {
  ProducerCache cache(1 << 20, Exists);
  Store(cache, 1, "a", 3);
  Store(cache, 2, "a", 1);
  Store(cache, 1, "b", 2);
  EXPECT_EQ(cache.Use(1, "a", Unknown).added(), 3u);
  EXPECT_EQ(cache.Use(2, "a", Unknown).added(), 1u);
  EXPECT_EQ(cache.Use(1, "b", Unknown).Find(2).verdict, Verdict::kStored);
  cache.Forget();
  EXPECT_EQ(cache.Use(1, "b", Unknown).added(), 0u);
  EXPECT_EQ(cache.Use(1, "a", Unknown).added(), 3u);
}

TEST(ProducerCache, ForgetsThoseThatWereNotUsedForLongest) {
  ProducerCache cache(10'000, Exists);
  for (uint64_t topic = 0; topic < 1000; ++topic) {
    Store(cache, topic, "a", 1);
    cache.Use(0, "a", Unknown);
    cache.Shrink();
  }
  EXPECT_EQ(cache.Use(0, "a", Unknown).added(), 1u);
  EXPECT_EQ(cache.Use(999, "a", Unknown).added(), 1u);
  EXPECT_EQ(cache.Use(1, "a", Unknown).added(), 0u);
}

TEST(ProducerCache, DoesNotGrowWhileTopicsComeAndGo) {
  constexpr uint64_t kAtOnce = 100;
  uint64_t newest = 0;
  ProducerCache cache(ProducerCache::kBytesMax,
                      [&](uint64_t topic) { return topic == 0 || topic + kAtOnce > newest; });
  Store(cache, 0, "a", 1);
  const size_t each = cache.memory_bytes();
  for (newest = 1; newest < 100'000; ++newest) {
    Store(cache, newest, "a", 1);
    cache.Use(newest - std::min(newest - 1, newest % kAtOnce), "a", Unknown);
    cache.Shrink();
    ASSERT_LE(cache.memory_bytes(), 3 * kAtOnce * each);
  }
  EXPECT_EQ(cache.Use(0, "a", Unknown).added(), 1u);
  EXPECT_EQ(cache.Use(newest - kAtOnce, "a", Unknown).added(), 1u);
}

// What it counts is what it takes: many windows with little in them, and few full ones.
TEST(ProducerCache, TakesNoMoreFromTheHeapThanItMay) {
  constexpr size_t kBound = 1 << 20;
  for (const uint64_t batches : {1, 300}) {
    const int64_t before = test::HeapBytes();
    ProducerCache cache(kBound, Exists);
    for (uint64_t topic = 0; topic < 50'000 / batches; ++topic) {
      Store(cache, topic, "0123456789abcdef", batches);
      cache.Shrink();
    }
    const int64_t held = test::HeapBytes() - before;
    fmt::print("{} batches each: {:.2f} of the bound\n", batches,
               static_cast<double>(held) / kBound);
    EXPECT_LE(held, static_cast<int64_t>(kBound + kBound / 10));
    EXPECT_GE(held, static_cast<int64_t>(kBound - kBound / 5));
  }
}

}  // namespace
}  // namespace belfry::store
