// SPDX-License-Identifier: Apache-2.0
//
// Tests logs that move from one node's disk store to a shard, and back.
#include "broker/store/disk/moving_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using core::Landmark;
using core::Offset;
using testing::ElementsAre;
using testing::IsEmpty;

// The source and the destination of a move.
struct Way {
  LogKind from;
  LogKind to;
};
void PrintTo(const Way& way, std::ostream* out) {
  *out << "from " << way.from.name << " to " << way.to.name;
}

class MovingLogTest : public testing::TestWithParam<Way> {
 protected:
  static constexpr std::string_view kTopic = "log.a";

  Ref<const core::ReplayTopic> Old() { return old_.log().Find(kTopic); }
  Ref<const core::ReplayTopic> New() { return new_.log().Find(kTopic); }

  // Publishes each message in its own batch.
  void Publish(uint64_t first, uint64_t last) {
    const auto topic = old_.Topic(kTopic);
    for (uint64_t sequence = first; sequence <= last; ++sequence) {
      old_.PublishAndWait(topic, "p", {{sequence, 1}}, 100);
    }
  }
  void Seal() { Seal(old_); }
  static void Seal(LogHarness& log) {
    std::promise<void> sealed;
    ASSERT_TRUE(log.log().Seal(kTopic, [&] { sealed.set_value(); }));
    sealed.get_future().wait();
  }
  // Moves about `bytes` more of the log. Returns true once the log is complete.
  bool Move(size_t bytes = 1000) { return Move(old_, new_, bytes); }
  bool Move(LogHarness& from, LogHarness& to, size_t bytes) {
    MovingPlace place = {.producer = producer_};
    for (const MovingLog& log : to.log().Arriving()) {
      place.next = log.next;
      place.copied_keys = log.copied_keys;
    }
    std::string rows;
    EXPECT_EQ(from.log().Export(kTopic, bytes, place, rows), Status());
    producer_ = place.producer;
    const auto whole = to.log().Import(rows, [this](std::string_view) {
      return core::TopicSettings{
          .replay = core::ReplayKind::kDisk, .retain_age = kept_for_, .retain_messages = kept_};
    });
    EXPECT_EQ(whole.status(), Status());
    return whole.ok() && !whole->empty();
  }
  void MoveAll() {
    Seal();
    while (!Move()) EXPECT_FALSE(New());
  }

  uint64_t kept_ = 0;
  Duration kept_for_{};
  std::string producer_;
  LogHarness old_{GetParam().from};
  LogHarness new_{GetParam().to};
};

INSTANTIATE_TEST_SUITE_P(Ways, MovingLogTest,
                         testing::Values(Way{DiskKind(), LogKinds().back()},
                                         Way{LogKinds().back(), DiskKind()}),
                         [](const auto& way) { return "To" + way.param.to.name; });

TEST_P(MovingLogTest, PreservesTheEpochMessagesAndProducerState) {
  Publish(1, 30);
  const auto before = old_.ReadAll(Old());
  MoveAll();
  const auto moved = New();
  ASSERT_TRUE(moved);
  EXPECT_EQ(moved->epoch(), Old()->epoch());
  EXPECT_EQ(moved->head(), 30u);
  EXPECT_EQ(new_.ReadAll(moved), before);
  EXPECT_THAT(new_.log().Arriving(), IsEmpty());
  // The resent messages are deduplicated, and the new message is appended.
  EXPECT_EQ(new_.PublishAndWait(moved, "p", {{29, 3}}).parts.front().base, 28u);
  EXPECT_EQ(moved->head(), 31u);
}

TEST_P(MovingLogTest, ASealedLogRefusesAppendsAndReads) {
  Publish(1, 1);
  Seal();
  EXPECT_EQ(old_.PublishAndWait(Old(), "p", {{2, 1}}).parts.front().error, ErrorCode::kStoreBusy);
  EXPECT_EQ(old_.Read({.topic = Old()}).error, ErrorCode::kOwnerAway);
}

TEST_P(MovingLogTest, MessagesAppendedDuringTheMoveFollowLater) {
  Publish(1, 10);
  EXPECT_FALSE(Move(1 << 20));
  Publish(11, 20);
  // A new leader continues from the rows that have arrived.
  new_.Close();
  ASSERT_TRUE(new_.Open());
  ASSERT_THAT(new_.log().Arriving(), testing::SizeIs(1));
  EXPECT_EQ(new_.log().Arriving().front().next, 10u);
  const auto before = old_.ReadAll(Old());
  MoveAll();
  EXPECT_EQ(new_.ReadAll(New()), before);
  new_.Close();
  ASSERT_TRUE(new_.Open());
  EXPECT_EQ(new_.ReadAll(New()), before);
  EXPECT_EQ(New()->moved().end, 20u);
}

TEST_P(MovingLogTest, RetentionDuringTheMoveCarriesOverAsTheFloor) {
  Publish(1, 10);
  EXPECT_FALSE(Move(1 << 20));
  Publish(11, 40);
  old_.log().Configure(kTopic, {.replay = core::ReplayKind::kDisk, .retain_messages = 5}, {});
  old_.Trim();
  ASSERT_EQ(Old()->floor(), 35u);
  const auto before = old_.ReadAll(Old(), 35);
  kept_ = 5;
  MoveAll();
  EXPECT_EQ(New()->floor(), 35u);
  EXPECT_EQ(new_.ReadAll(New(), 35), before);
  new_.PublishAndWait(New(), "p", {{41, 1}});
  new_.Trim();
  EXPECT_EQ(New()->floor(), 36u);
}

TEST_P(MovingLogTest, MessagesKeepTheirAges) {
  kept_for_ = std::chrono::hours(10);
  Publish(1, 10);
  old_.clock().Advance(std::chrono::hours(4));
  Publish(11, 20);
  old_.clock().Advance(std::chrono::hours(4));
  new_.clock().Advance(std::chrono::hours(100));
  MoveAll();
  new_.Close();
  ASSERT_TRUE(new_.Open());
  for (const auto& [hours, floor] : {std::pair{1, 0U}, {2, 10U}, {2, 10U}, {2, 20U}}) {
    new_.clock().Advance(std::chrono::hours(hours));
    new_.Trim();
    EXPECT_EQ(New()->floor(), floor);
  }
}

TEST_P(MovingLogTest, AReaderResumesFromItsCheckpointInTheOldStore) {
  Publish(1, 10);
  const core::StorePosition seen = old_.log().committed();
  Publish(11, 20);
  const core::StorePosition before = new_.log().committed();
  MoveAll();
  const core::Moved moved = New()->moved();
  EXPECT_EQ(moved.store, seen.store);
  EXPECT_GT(moved.commit, before.sequence);
  EXPECT_EQ(new_.Locate(New(), {Landmark::Kind::kCommitBefore, seen.sequence}), 10u);
  EXPECT_EQ(new_.Locate(New(), {Landmark::Kind::kCommitBefore, seen.sequence + 10}), 20u);
  new_.PublishAndWait(New(), "p", {{21, 1}});
  EXPECT_EQ(new_.Locate(New(), {Landmark::Kind::kCommitBefore, seen.sequence + 10}), 20u);
  // A position in the new store covers only messages committed there, however low its sequence.
  EXPECT_EQ(new_.Locate(New(), {Landmark::Kind::kCommit, 0}), 20u);
}

TEST_P(MovingLogTest, AReaderResumesAfterASecondMove) {
  Publish(1, 10);
  MoveAll();
  const core::StorePosition before = {.sequence = New()->moved().commit - 1};
  const core::StorePosition after = new_.log().committed();
  new_.PublishAndWait(New(), "p", {{11, 1}});
  const core::StorePosition last = new_.log().committed();
  const auto messages = new_.ReadAll(New());

  LogHarness third(GetParam().from);
  Seal(new_);
  producer_.clear();
  while (!Move(new_, third, 1000)) EXPECT_FALSE(third.log().Find(kTopic));
  const auto topic = third.log().Find(kTopic);
  EXPECT_EQ(third.ReadAll(topic), messages);
  const auto locate = [&](const core::StorePosition& seen) {
    return third.Locate(topic, {Landmark::Kind::kCommitBefore, seen.sequence});
  };
  EXPECT_EQ(locate(before), 0u) << "it was not there yet";
  EXPECT_EQ(locate(after), 10u);
  EXPECT_EQ(locate(last), 11u);
}

TEST_P(MovingLogTest, AKeptNumberSurvivesARestart) {
  EXPECT_EQ(new_.log().Kept("settled"), 0u);
  EXPECT_EQ(new_.log().Keep("settled", 7), Status());
  new_.Close();
  ASSERT_TRUE(new_.Open());
  EXPECT_EQ(new_.log().Kept("settled"), 7u);
}

TEST_P(MovingLogTest, AnAbandonedMoveDeletesThePartialLog) {
  Publish(1, 10);
  EXPECT_FALSE(Move(1 << 20));
  new_.log().DropArriving([](std::string_view topic) { return topic != kTopic; });
  EXPECT_THAT(new_.log().Arriving(), testing::SizeIs(1));
  new_.log().DropArriving([](std::string_view topic) { return topic == kTopic; });
  EXPECT_THAT(new_.log().Arriving(), IsEmpty());
  // Keep is stored after the deletion, so it serves as a barrier.
  ASSERT_EQ(new_.log().Keep("settled", 7), Status());
  new_.Close();
  ASSERT_TRUE(new_.Open());
  EXPECT_THAT(new_.log().Arriving(), IsEmpty());
  EXPECT_FALSE(New());
}

TEST_P(MovingLogTest, ValuesOfAnAbandonedMoveDoNotLeakIntoALaterTopic) {
  const core::TopicSettings settings = {.replay = core::ReplayKind::kDisk, .keys = 100};
  const auto put = [](LogHarness& log, const Ref<const core::ReplayTopic>& topic, uint64_t key) {
    core::Append append{.topic = topic, .sequences = {{1, 1}}, .owner = {0, key}};
    append.records.push_back(core::Record::Encode({.topic = topic->name(),
                                                   .payload = std::string(100, 'x'),
                                                   .key = std::to_string(key),
                                                   .headers = {}},
                                                  {}));
    log.log().Append(std::move(append));
    log.listener().WaitFor(key);
  };
  const auto leaving = old_.log().Create(kTopic, settings);
  for (uint64_t key = 1; key <= 30; ++key) put(old_, leaving, key);
  // Move all messages, and then the first key-value entries.
  EXPECT_FALSE(Move(1 << 20));
  Seal();
  EXPECT_FALSE(Move(1000));
  new_.log().DropArriving([](std::string_view) { return true; });
  ASSERT_EQ(new_.log().Keep("settled", 7), Status());
  new_.Close();
  ASSERT_TRUE(new_.Open());

  const auto later = new_.log().Create("log.b", settings);
  for (uint64_t key = 101; key <= 105; ++key) put(new_, later, key);
  const core::ReadAnswer answer = new_.Read({.topic = later, .values = true});
  ASSERT_TRUE(answer.chunk);
  size_t values = 0;
  core::ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view) { return ++values != 0; });
  EXPECT_EQ(values, 5u);
  // The dropped log had this key, but the write must find no entry to replace.
  put(new_, later, 1);
  EXPECT_EQ(later->values(), 6u);
}

// A restarted node or a new leader may have outdated settings, and would otherwise serve the log.
TEST_P(MovingLogTest, ALogStaysSealedAcrossARestartUntilItIsReopened) {
  Publish(1, 1);
  Seal();
  old_.Close();
  ASSERT_TRUE(old_.Open());
  ASSERT_TRUE(Old());
  EXPECT_TRUE(Old()->moved_away());
  EXPECT_EQ(old_.PublishAndWait(Old(), "p", {{2, 1}}).parts.front().error, ErrorCode::kStoreBusy);
  old_.log().Reopen(kTopic);
  EXPECT_EQ(old_.PublishAndWait(Old(), "p", {{2, 1}}).parts.front().error, ErrorCode::kNone);
}

TEST_P(MovingLogTest, ImportRejectsRowsThatLeaveAGap) {
  Publish(1, 10);
  Seal();
  MovingPlace place = {.next = 5};
  std::string rows;
  ASSERT_TRUE(old_.log().Export(kTopic, 1 << 20, place, rows).ok());
  EXPECT_EQ(new_.log().Import(rows, {}).status().code(), StatusCode::kDataLoss);
  EXPECT_FALSE(New());
}

TEST_P(MovingLogTest, ImportRejectsCorruptRows) {
  Publish(1, 3);
  MovingPlace place;
  std::string rows;
  ASSERT_TRUE(old_.log().Export(kTopic, 1 << 20, place, rows).ok());
  rows.at(rows.find("payload 3")) ^= 1;
  EXPECT_EQ(new_.log().Import(rows, {}).status().code(), StatusCode::kDataLoss);
  EXPECT_FALSE(New());
}

}  // namespace
}  // namespace belfry::store
