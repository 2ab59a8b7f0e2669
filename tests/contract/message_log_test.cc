// SPDX-License-Identifier: Apache-2.0
//
// What every MessageLog and TopicStore promises, held against each kind of log there is.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <thread>

#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using core::Landmark;
using core::Offset;
using core::ReadAnswer;
using core::ReplayTopic;
using testing::ElementsAre;
using testing::SizeIs;
using Topic = Ref<const ReplayTopic>;

class MessageLogContract : public testing::TestWithParam<LogKind> {
 protected:
  LogHarness harness_{GetParam()};
  TopicStore& log() { return harness_.log(); }
  std::string Publish(const Topic& topic, std::string_view producer,
                      std::vector<core::SequenceRun> runs, size_t bytes = 0) {
    return TextOf(harness_.PublishAndWait(topic, producer, std::move(runs), bytes));
  }
  Offset At(const Topic& topic, Landmark::Kind kind, uint64_t value) {
    return harness_.Locate(topic, {.kind = kind, .value = value});
  }
};
INSTANTIATE_TEST_SUITE_P(Logs, MessageLogContract, testing::ValuesIn(LogKinds()),
                         [](const auto& kind) { return kind.param.name; });

TEST_P(MessageLogContract, OffsetsAreContiguousFromZeroInEachTopic) {
  const Topic a = harness_.Topic("a");
  const Topic b = harness_.Topic("b");
  EXPECT_NE(a->epoch(), 0u);
  EXPECT_NE(a->epoch(), b->epoch());
  EXPECT_EQ(Publish(a, "p", {{1, 3}}), "1..3=0");
  EXPECT_EQ(Publish(b, "p", {{4, 1}}), "4=0");
  EXPECT_EQ(Publish(a, "p", {{5, 1}, {7, 2}}), "5=3 7..8=4");
  EXPECT_EQ(a->head(), 6u);
  EXPECT_EQ(b->head(), 1u);
  EXPECT_EQ(a->floor(), 0u);
  EXPECT_THAT(harness_.ReadAll(a), ElementsAre("payload 1", "payload 2", "payload 3", "payload 5",
                                               "payload 7", "payload 8"));
}

TEST_P(MessageLogContract, CommitsCarryPositionsAndComeInOrder) {
  const Topic a = harness_.Topic("a");
  const Topic b = harness_.Topic("b");
  uint64_t waiter = 0;
  for (uint64_t i = 0; i < 100; ++i) {
    waiter = harness_.Publish(i % 3 == 0 ? b : a, "p", {{1 + 2 * i, 2}});
  }
  harness_.listener().WaitFor(waiter);
  std::map<const ReplayTopic*, Offset> next;
  size_t records = 0;
  for (const core::Commit& commit : harness_.listener().commits()) {
    for (const auto& record : commit.records) {
      EXPECT_EQ(record->position().epoch, commit.topic->epoch());
      EXPECT_EQ(record->position().offset, next[commit.topic.get()]++);
      ++records;
    }
  }
  EXPECT_EQ(records, 200u);
}

TEST_P(MessageLogContract, WhatIsHandedOnCanBeReadAndCounts) {
  const Topic topic = harness_.Topic("a");
  std::atomic<bool> honest{true};
  harness_.listener().on_commit = [&](const core::Commit& commit) {
    const Offset last = commit.records.back()->position().offset;
    if (commit.topic->head() <= last || commit.topic->last_commit() == 0) honest = false;
    if (log().committed().sequence < 1) honest = false;
    const ReadAnswer answer = harness_.Read({.topic = commit.topic, .from = last, .to = last + 1});
    if (!answer.chunk || answer.chunk->base() != last) honest = false;
  };
  const core::StorePosition before = log().committed();
  EXPECT_NE(before.store, 0u);
  uint64_t waiter = 0;
  for (uint64_t i = 1; i <= 50; ++i) waiter = harness_.Publish(topic, "p", {{i, 1}});
  harness_.listener().WaitFor(waiter);
  EXPECT_TRUE(honest);
  EXPECT_GT(log().committed().sequence, before.sequence);
  EXPECT_EQ(topic->last_commit(), log().committed().sequence);
  harness_.listener().on_commit = nullptr;
}

TEST_P(MessageLogContract, ARetryIsStoredOnceHoweverItIsBatched) {
  const Topic topic = harness_.Topic("a");
  EXPECT_EQ(Publish(topic, "p", {{1, 3}}), "1..3=0");
  EXPECT_EQ(Publish(topic, "q", {{1, 1}}), "1=3");
  EXPECT_EQ(Publish(topic, "p", {{4, 2}}), "4..5=4");
  // One by one; all in one; what is known with what is new, and new from a hole in between.
  EXPECT_EQ(Publish(topic, "p", {{2, 1}}), "2=1");
  EXPECT_EQ(Publish(topic, "p", {{1, 5}}), "1..3=0 4..5=4");
  EXPECT_EQ(Publish(topic, "p", {{5, 3}}), "5..7=5");
  EXPECT_EQ(Publish(topic, "p", {{10, 1}}), "10=8");
  EXPECT_EQ(Publish(topic, "p", {{7, 4}}), "7=7 8..9=9 10=8");
  EXPECT_EQ(topic->head(), 11u);
  EXPECT_THAT(harness_.ReadAll(topic), SizeIs(11));
  EXPECT_EQ(log().stats().duplicates, 1 + 5 + 1 + 2u);
}

TEST_P(MessageLogContract, WithoutAProducerEveryMessageIsNew) {
  const Topic topic = harness_.Topic("a");
  EXPECT_EQ(Publish(topic, "", {{1, 2}}), "1..2=0");
  EXPECT_EQ(Publish(topic, "", {{1, 2}}), "1..2=2");
}

TEST_P(MessageLogContract, BeyondTheWindowNobodyKnows) {
  const Topic topic = harness_.Topic("a");
  uint64_t waiter = 0;
  // 257 batches with odd sequences; the first is pushed out.
  for (uint64_t i = 0; i < 257; ++i) waiter = harness_.Publish(topic, "p", {{2 * i + 1, 1}});
  harness_.listener().WaitFor(waiter);
  EXPECT_EQ(Publish(topic, "p", {{1, 1}}), "1!SEQUENCE_TOO_OLD");
  EXPECT_EQ(Publish(topic, "p", {{3, 1}}), "3=1");
  EXPECT_EQ(Publish(topic, "p", {{1, 5}}), "1!SEQUENCE_TOO_OLD 2=257 3=1 4=258 5=2");
  EXPECT_EQ(topic->head(), 259u);
  // That batch pushed out sequence 3.
  EXPECT_EQ(Publish(topic, "p", {{1, 4}}), "1!SEQUENCE_TOO_OLD 2=257 3!SEQUENCE_TOO_OLD 4=258");
}

// However much is published while the listener waits for a reactor, it is refused and told so, not
// gathered; what was taken is all there afterwards.
TEST_P(MessageLogContract, WhatWaitsForTheListenerIsBounded) {
  harness_.Close();
  harness_.surroundings().queue_bytes = 100'000;
  ASSERT_TRUE(harness_.Open());
  const Topic topic = harness_.Topic("a");
  std::promise<void> held;
  std::promise<void> release;
  harness_.listener().on_commit = [&, released = release.get_future().share(),
                                   first = true](const core::Commit&) mutable {
    if (std::exchange(first, false)) {
      held.set_value();
      released.wait();
    }
  };
  std::vector<uint64_t> waiters = {harness_.Publish(topic, "p", {{1, 1}}, 5000)};
  held.get_future().wait();
  for (uint64_t i = 2; i <= 100; ++i) {
    waiters.push_back(harness_.Publish(topic, "p", {{i, 1}}, 5000));
  }
  // Told while the listener still waits.
  EXPECT_EQ(TextOf(harness_.listener().WaitFor(waiters.back())), "100!STORE_BUSY");
  EXPECT_GE(log().stats().refused_busy, 80u);
  EXPECT_LE(log().stats().queued_bytes, 100'000u);
  release.set_value();

  std::vector<std::string> taken;
  for (size_t i = 0; i < waiters.size(); ++i) {
    const core::Settled settled = harness_.listener().WaitFor(waiters[i]);
    ASSERT_THAT(settled.parts, SizeIs(1));
    if (settled.parts[0].error != ErrorCode::kNone) continue;
    EXPECT_EQ(settled.parts[0].base, taken.size());
    taken.push_back("payload " + std::to_string(i + 1));
  }
  EXPECT_GE(taken.size(), 10u);
  EXPECT_EQ(harness_.ReadAll(topic), taken);
  // There is room again, and the one that was refused is new.
  EXPECT_EQ(Publish(topic, "p", {{100, 1}}), "100=" + std::to_string(taken.size()));
  harness_.listener().on_commit = nullptr;
}

TEST_P(MessageLogContract, ReadsGiveWhatWasAskedFor) {
  const Topic topic = harness_.Topic("a");
  uint64_t sequence = 1;
  for (const uint32_t count : {5u, 1u, 1u, 20u, 3u}) {
    Publish(topic, "p", {{sequence, count}}, 100);
    sequence += count;
  }
  ASSERT_EQ(topic->head(), 30u);
  for (Offset from = 0; from <= 31; ++from) {
    for (const Offset to : {from + 1, from + 7, Offset{30}, Offset{1000}}) {
      for (const size_t bytes_max : {size_t{1}, size_t{300}, size_t{2000}, size_t{1} << 20}) {
        SCOPED_TRACE(testing::Message() << from << ".." << to << " in " << bytes_max);
        const ReadAnswer answer =
            harness_.Read({.topic = topic, .from = from, .to = to, .bytes_max = bytes_max});
        ASSERT_EQ(answer.error, ErrorCode::kNone);
        EXPECT_EQ(answer.floor, 0u);
        EXPECT_EQ(answer.head, 30u);
        if (from >= std::min<Offset>(to, 30)) {
          EXPECT_FALSE(answer.chunk);
          continue;
        }
        ASSERT_TRUE(answer.chunk);
        EXPECT_EQ(answer.chunk->base(), from);
        EXPECT_LE(answer.chunk->end(), std::min<Offset>(to, 30));
        EXPECT_TRUE(answer.chunk->count() == 1 || answer.chunk->bytes().size() <= bytes_max);
        if (bytes_max == size_t{1} << 20) {
          EXPECT_EQ(answer.chunk->end(), std::min<Offset>(to, 30));
        }
        const auto payloads = PayloadsOf(*answer.chunk);
        ASSERT_EQ(payloads.size(), answer.chunk->count());
        EXPECT_EQ(payloads.front(), "payload " + std::to_string(from + 1));
        EXPECT_EQ(payloads.back(), "payload " + std::to_string(answer.chunk->end()));
      }
    }
  }
  EXPECT_THAT(harness_.ReadAll(topic, 0, 700), SizeIs(30));
}

TEST_P(MessageLogContract, AMessageLargerThanAChunkComesAlone) {
  const Topic topic = harness_.Topic("a");
  Publish(topic, "p", {{1, 1}});
  Publish(topic, "p", {{2, 2}}, 1 << 20);
  const ReadAnswer answer = harness_.Read({.topic = topic, .from = 1, .bytes_max = 1000});
  ASSERT_TRUE(answer.chunk);
  EXPECT_EQ(answer.chunk->count(), 1u);
  EXPECT_GT(answer.chunk->bytes().size(), 1u << 20);
  EXPECT_THAT(harness_.ReadAll(topic), SizeIs(3));
}

TEST_P(MessageLogContract, LandmarksAreFoundByTimeAndByCommit) {
  const Topic topic = harness_.Topic("a");
  const Topic other = harness_.Topic("b");
  EXPECT_EQ(At(topic, Landmark::Kind::kCommit, 0), 0u);
  EXPECT_EQ(At(topic, Landmark::Kind::kTime, 0), 0u);
  struct Mark {
    Offset head;
    uint64_t sequence;
    uint64_t time;
  };
  std::vector<Mark> marks;
  for (uint64_t i = 0; i < 20; ++i) {
    harness_.clock().Advance(std::chrono::seconds(1));
    marks.push_back({topic->head(), log().committed().sequence,
                     static_cast<uint64_t>(harness_.clock().WallUnixMicros())});
    Publish(topic, "p", {{1 + 3 * i, 3}});
    Publish(other, "p", {{1 + i, 1}});
  }
  for (const Mark& mark : marks) {
    EXPECT_EQ(At(topic, Landmark::Kind::kCommit, mark.sequence), mark.head);
    EXPECT_EQ(At(topic, Landmark::Kind::kTime, mark.time), mark.head);
    EXPECT_EQ(At(topic, Landmark::Kind::kTime, mark.time - 1), mark.head);
    EXPECT_EQ(At(topic, Landmark::Kind::kTime, mark.time + 1), mark.head + 3);
  }
  EXPECT_EQ(At(topic, Landmark::Kind::kCommit, log().committed().sequence), 60u);
  EXPECT_EQ(At(topic, Landmark::Kind::kTime, UINT64_MAX), 60u);
}

TEST_P(MessageLogContract, RetentionByCountIsExact) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 10;
  const Topic topic = log().Create("a", settings);
  for (uint64_t i = 0; i < 7; ++i) Publish(topic, "p", {{1 + 4 * i, 4}});
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 18u);
  EXPECT_EQ(topic->head(), 28u);
  const ReadAnswer answer = harness_.Read({.topic = topic, .from = 3});
  EXPECT_EQ(answer.floor, 18u);
  ASSERT_TRUE(answer.chunk);
  EXPECT_EQ(answer.chunk->base(), 18u);
  EXPECT_THAT(harness_.ReadAll(topic, 18), SizeIs(10));
  EXPECT_EQ(At(topic, Landmark::Kind::kCommit, 0), 18u);
  EXPECT_FALSE(harness_.Read({.topic = topic, .from = 0, .to = 18}).chunk);
  EXPECT_EQ(log().stats().trimmed_records, 18u);
}

TEST_P(MessageLogContract, RetentionByBytesRemovesWholeBatchesAndKeepsTheLast) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_bytes = 5000;
  const Topic topic = log().Create("a", settings);
  for (uint64_t i = 0; i < 20; ++i) Publish(topic, "p", {{1 + 4 * i, 4}}, 250);
  harness_.Trim();
  EXPECT_LE(topic->bytes(), 5000u);
  EXPECT_GT(topic->bytes(), 3500u);
  EXPECT_EQ(topic->floor() % 4, 0u);
  EXPECT_EQ(harness_.ReadAll(topic, topic->floor()).size(), topic->head() - topic->floor());
  Publish(topic, "p", {{1000, 1}}, 20000);
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 80u);
  EXPECT_THAT(harness_.ReadAll(topic, topic->floor()), ElementsAre("payload 1000"));
}

TEST_P(MessageLogContract, RetentionByAgeRemovesWhatIsOlder) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_age = std::chrono::hours(1);
  const Topic topic = log().Create("a", settings);
  Publish(topic, "p", {{1, 3}});
  harness_.clock().Advance(std::chrono::minutes(50));
  Publish(topic, "p", {{4, 2}});
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 0u);
  EXPECT_TRUE(log().HasOlderThan(*topic, std::chrono::minutes(49)));
  EXPECT_FALSE(log().HasOlderThan(*topic, std::chrono::minutes(51)));
  harness_.clock().Advance(std::chrono::minutes(20));
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 3u);
  EXPECT_FALSE(log().HasOlderThan(*topic, std::chrono::minutes(21))) << "of those that are left";
  harness_.clock().Advance(std::chrono::minutes(60));
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 5u);
  EXPECT_EQ(topic->head(), 5u);
  EXPECT_EQ(topic->bytes(), 0u);
  EXPECT_FALSE(harness_.Read({.topic = topic, .from = 0}).chunk);
  EXPECT_EQ(Publish(topic, "p", {{6, 1}}), "6=5");
  EXPECT_THAT(harness_.ReadAll(topic, 5), ElementsAre("payload 6"));
}

TEST_P(MessageLogContract, WhatRetentionHasRemovedIsKnown) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 3;
  const Topic topic = log().Create("a", settings);
  EXPECT_EQ(topic->removed().last.commit, 0u);
  std::vector<uint64_t> commits;
  std::vector<uint64_t> times;
  for (uint64_t i = 1; i <= 6; ++i) {
    harness_.clock().Advance(std::chrono::seconds(1));
    times.push_back(static_cast<uint64_t>(harness_.clock().WallUnixMicros()));
    Publish(topic, "p", {{i, 1}});
    commits.push_back(topic->last_commit());
  }
  const uint64_t told = log().committed().sequence;
  Publish(topic, "p", {{7, 2}});
  harness_.Trim();
  ASSERT_EQ(topic->floor(), 5u);
  const core::Removed removed = topic->removed();
  EXPECT_EQ(removed.first.commit, commits[0]);
  EXPECT_EQ(removed.first.time_unix_us, times[0]);
  EXPECT_EQ(removed.last.commit, commits[4]);
  EXPECT_EQ(removed.last.time_unix_us, times[4]);
  EXPECT_GT(removed.since, told);
}

TEST_P(MessageLogContract, RetentionLooksAtNoTopicThatIsAtRest) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_age = std::chrono::hours(1);
  settings.retain_messages = 10;
  std::vector<Topic> topics;
  for (int i = 0; i < 50; ++i) {
    topics.push_back(log().Create("topic." + std::to_string(i), settings));
    Publish(topics.back(), "p", {{1, 3}});
  }
  harness_.Trim();
  // A pass of the log's own may come between.
  harness_.Trim();
  const uint64_t before = log().stats().retention_looks;
  for (int i = 0; i < 20; ++i) harness_.Trim();
  EXPECT_EQ(log().stats().retention_looks, before);
  harness_.clock().Advance(std::chrono::minutes(50));
  Publish(topics[7], "p", {{4, 9}});
  harness_.Trim();
  harness_.Trim();
  EXPECT_EQ(topics[7]->floor(), 2u);
  EXPECT_LE(log().stats().retention_looks, before + 3);
  // All but the last nine messages of that one are too old now.
  harness_.clock().Advance(std::chrono::minutes(20));
  harness_.Trim();
  for (const Topic& topic : topics) EXPECT_EQ(topic->floor(), 3u) << topic->name();
  EXPECT_EQ(topics[7]->head(), 12u);
}

TEST_P(MessageLogContract, RetentionHoldsForWhatIsThereWhenItIsSet) {
  const Topic topic = harness_.Topic("a");
  Publish(topic, "p", {{1, 3}});
  harness_.Trim();
  harness_.clock().Advance(std::chrono::hours(2));
  Publish(topic, "p", {{4, 3}});
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 0u);
  core::TopicSettings settings = harness_.settings();
  settings.retain_age = std::chrono::hours(3);
  log().Configure("a", settings, {});
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 0u);
  settings.retain_age = std::chrono::hours(1);
  log().Configure("a", settings, {});
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 3u);
  harness_.clock().Advance(std::chrono::minutes(61));
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 6u);
}

TEST_P(MessageLogContract, SettingsChangeWhileItRuns) {
  const Topic topic = harness_.Topic("a");
  EXPECT_EQ(log().SettingsOf("a"), harness_.settings());
  EXPECT_EQ(log().SettingsOf("b"), std::nullopt);
  Publish(topic, "p", {{1, 10}});
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 4;
  std::promise<void> kept;
  ASSERT_TRUE(log().Configure("a", settings, [&] { kept.set_value(); }));
  kept.get_future().wait();
  EXPECT_FALSE(log().Configure("b", settings, {}));
  EXPECT_EQ(log().SettingsOf("a"), settings);
  EXPECT_EQ(log().Create("a", {}).get(), topic.get());
  EXPECT_EQ(log().SettingsOf("a"), settings);
  harness_.Trim();
  EXPECT_EQ(topic->floor(), 6u);
}

TEST_P(MessageLogContract, DeletedAndMadeAgainIsAnotherLog) {
  const Topic first = harness_.Topic("a");
  Publish(first, "p", {{1, 5}});
  std::promise<void> gone;
  ASSERT_TRUE(log().Delete("a", [&] { gone.set_value(); }));
  EXPECT_TRUE(first->dead());
  EXPECT_FALSE(log().Find("a"));
  gone.get_future().wait();
  EXPECT_FALSE(log().Delete("a", {}));
  EXPECT_EQ(Publish(first, "p", {{6, 2}}), "6..7!STORE_BUSY") << "which says: again";
  const ReadAnswer answer = harness_.Read({.topic = first});
  EXPECT_FALSE(answer.chunk);

  const Topic second = harness_.Topic("a");
  EXPECT_NE(second->epoch(), first->epoch());
  EXPECT_FALSE(second->dead());
  EXPECT_EQ(second->head(), 0u);
  // Nothing of the old log is remembered, its producers neither.
  EXPECT_EQ(Publish(second, "p", {{1, 1}}), "1=0");
  EXPECT_THAT(harness_.ReadAll(second), ElementsAre("payload 1"));
  EXPECT_FALSE(harness_.Read({.topic = first}).chunk);
}

TEST_P(MessageLogContract, AllTopicsAreListed) {
  std::set<std::string> names;
  for (int i = 0; i < 100; ++i) {
    harness_.Topic("topic." + std::to_string(i));
    names.insert("topic." + std::to_string(i));
  }
  std::set<std::string> seen;
  log().ForEach([&](const Topic& topic, const core::TopicSettings& settings) {
    EXPECT_EQ(settings, harness_.settings());
    seen.insert(topic->name());
  });
  EXPECT_EQ(seen, names);
  EXPECT_EQ(log().stats().topics, 100u);
}

TEST_P(MessageLogContract, PublishersOfSeveralThreadsKeepTheirOwnOrder) {
  constexpr uint64_t kThreads = 4;
  constexpr uint64_t kEach = 300;
  const Topic topic = harness_.Topic("a");
  std::vector<std::thread> threads;
  for (uint64_t t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      uint64_t waiter = 0;
      for (uint64_t i = 0; i < kEach; ++i) {
        waiter = harness_.Publish(topic, "p" + std::to_string(t), {{1 + t * 10000 + i, 1}});
        // So that no more than the window is unsettled.
        if (i % 100 == 99) harness_.listener().WaitFor(waiter);
      }
      harness_.listener().WaitFor(waiter);
    });
  }
  for (std::thread& thread : threads) thread.join();
  const std::vector<std::string> payloads = harness_.ReadAll(topic, 0, 4000);
  ASSERT_EQ(payloads.size(), kThreads * kEach);
  std::map<uint64_t, uint64_t> last;
  for (const std::string& payload : payloads) {
    const uint64_t sequence = std::stoull(payload.substr(8));
    EXPECT_GT(sequence, last[sequence / 10000]);
    last[sequence / 10000] = sequence;
  }
}

TEST_P(MessageLogContract, ReadersNeverSeeAHoleWhileRetentionTrims) {
  core::TopicSettings settings = harness_.settings();
  settings.retain_messages = 50;
  const Topic topic = log().Create("a", settings);
  std::atomic<bool> ended{false};
  std::thread publisher([&] {
    for (uint64_t i = 0; i < 400; ++i) {
      harness_.PublishAndWait(topic, "p", {{1 + 5 * i, 5}});
      if (i % 20 == 0) harness_.Trim();
    }
    ended = true;
  });
  Offset next = 0;
  while (!ended || next < topic->head()) {
    const ReadAnswer answer = harness_.Read({.topic = topic, .from = next, .bytes_max = 1500});
    ASSERT_EQ(answer.error, ErrorCode::kNone);
    if (!answer.chunk) {
      next = std::max(next, answer.floor);
      continue;
    }
    ASSERT_EQ(answer.chunk->base(), std::max(next, answer.floor));
    const auto payloads = PayloadsOf(*answer.chunk);
    ASSERT_EQ(payloads.front(), "payload " + std::to_string(answer.chunk->base() + 1));
    next = answer.chunk->end();
  }
  publisher.join();
  EXPECT_EQ(next, 2000u);
}

}  // namespace
}  // namespace belfry::store
