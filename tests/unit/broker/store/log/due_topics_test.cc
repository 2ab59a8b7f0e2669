// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/due_topics.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

namespace belfry::store {
namespace {

struct Handle {
  uint64_t id() const { return reinterpret_cast<uintptr_t>(this); }
};

struct Topic final : RefCounted {
  std::unique_ptr<Handle> handle = std::make_unique<Handle>();
  int64_t due = DueTopics<Topic>::kNever;
};

Ref<Topic> Make() { return Ref<Topic>::Adopt(new Topic()); }

TEST(DueTopics, GivesEachOnceAndTheOneThatIsDueForLongestFirst) {
  DueTopics<Topic> topics;
  const Ref<Topic> a = Make();
  const Ref<Topic> b = Make();
  const Ref<Topic> c = Make();
  topics.Wait(a, 30);
  topics.Wait(b, 10);
  topics.Wait(c, 31);
  EXPECT_FALSE(topics.Take(9));
  EXPECT_EQ(topics.Take(30).get(), b.get());
  EXPECT_EQ(topics.Take(30).get(), a.get());
  EXPECT_FALSE(topics.Take(30));
  topics.Wait(a, 32);
  EXPECT_EQ(topics.Take(100).get(), c.get());
  EXPECT_EQ(topics.Take(100).get(), a.get());
  EXPECT_FALSE(topics.Take(100));
}

TEST(DueTopics, TheEarliestTimeHolds) {
  DueTopics<Topic> topics;
  const Ref<Topic> a = Make();
  topics.Wait(a, 30);
  topics.Wait(a, 20);
  topics.Wait(a, 40);
  EXPECT_FALSE(topics.Take(19));
  EXPECT_EQ(topics.Take(20).get(), a.get());
  EXPECT_FALSE(topics.Take(50));
}

TEST(DueTopics, HoldsNothingOfOneThatWasRemoved) {
  DueTopics<Topic> topics;
  const Ref<Topic> a = Make();
  topics.Wait(a, 30);
  topics.Remove(a);
  topics.Remove(a);
  EXPECT_TRUE(a->Unique());
  EXPECT_FALSE(topics.Take(30));
}

}  // namespace
}  // namespace belfry::store
