// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/link_queue.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/wire/records_frame.h"
#include "common/wire/message_view.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_connection.h"

namespace belfry::cluster {
namespace {

using core::Gap;
using core::GapCause;
using core::Record;
using test::RecordingConnection;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr size_t kMuch = 1 << 30;

void Push(LinkQueue& queue, std::string_view payload, uint64_t version = 1) {
  queue.Push(Record::Encode(test::Message("t", payload), {}), version);
}

// What goes out: "1 v1: gap 2, a, b" for a frame from sequence 1 on.
std::vector<std::string> Send(LinkQueue& queue, RecordingConnection& connection) {
  queue.SendTo(connection);
  std::vector<std::string> frames;
  for (const std::string& bytes : connection.Take(PeerStream::kRecords)) {
    IncomingRecords frame;
    EXPECT_TRUE(frame.Parse(bytes).ok());
    std::string line = fmt::format("{} v{}:", frame.first_sequence(), frame.interest_version());
    if (frame.gap()) line += fmt::format(" gap {}", frame.gap()->count);
    frame.ForEachRecord([&](std::string_view record, const core::Position&) {
      wire::MessageView view;
      EXPECT_TRUE(wire::MessageView::Parse(record, &view));
      line += fmt::format(" {}", view.payload.substr(0, 10));
      return true;
    });
    frames.push_back(std::move(line));
  }
  return frames;
}

TEST(LinkQueue, WhatGathersIsOneFrame) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c"}) Push(queue, payload);
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: a b c"));
  Push(queue, "d");
  EXPECT_THAT(Send(queue, connection), ElementsAre("4 v1: d"));
  EXPECT_FALSE(queue.empty());
  EXPECT_TRUE(queue.Acknowledge(4));
  EXPECT_TRUE(queue.empty());
}

TEST(LinkQueue, AFrameIsBoundedAndOfOneVersion) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  const std::string large(100'000, 'x');
  for (int i = 0; i < 5; ++i) Push(queue, large);
  Push(queue, std::string(1'000'000, 'y'));
  Push(queue, "a", 1);
  Push(queue, "b", 2);
  EXPECT_THAT(Send(queue, connection),
              ElementsAre("1 v1: xxxxxxxxxx xxxxxxxxxx", "3 v1: xxxxxxxxxx xxxxxxxxxx",
                          "5 v1: xxxxxxxxxx", "6 v1: yyyyyyyyyy", "7 v1: a", "8 v2: b"));
}

TEST(LinkQueue, WhatNeverArrivesIsLostAndTheRestGoesOn) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c", "d"}) Push(queue, payload);
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: a b c d"));
  queue.Resume(1);
  queue.LoseSent(1);
  EXPECT_EQ(queue.records_lost(), 1u);
  EXPECT_THAT(Send(queue, connection), ElementsAre("2 v1: gap 1 c d"));
  // Still it does not arrive.
  queue.Resume(1);
  queue.LoseSent(2);
  EXPECT_EQ(queue.records_lost(), 2u);
  EXPECT_THAT(Send(queue, connection), ElementsAre("2 v1: gap 2 d"));
  EXPECT_TRUE(queue.Acknowledge(3));
  EXPECT_TRUE(queue.empty());
}

TEST(LinkQueue, NothingIsSentFurtherAheadThanTheWindow) {
  LinkQueue queue(kMuch, 1);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c"}) Push(queue, payload);
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: a"));
  EXPECT_THAT(Send(queue, connection), IsEmpty());
  EXPECT_TRUE(queue.Acknowledge(1));
  EXPECT_THAT(Send(queue, connection), ElementsAre("2 v1: b"));
  connection.set_writable(false);
  EXPECT_TRUE(queue.Acknowledge(2));
  EXPECT_THAT(Send(queue, connection), IsEmpty());
}

TEST(LinkQueue, AfterABreakThePeerGetsWhatItHasNot) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c", "d"}) Push(queue, payload);
  Send(queue, connection);
  EXPECT_TRUE(queue.Acknowledge(1));
  Push(queue, "e");
  queue.Resume(2);
  EXPECT_THAT(Send(queue, connection), ElementsAre("3 v1: c d e"));
  // An acknowledgement may come late, but not early.
  EXPECT_TRUE(queue.Acknowledge(1));
  EXPECT_FALSE(queue.Acknowledge(6));
  EXPECT_EQ(queue.records_sent(), 5u);
}

TEST(LinkQueue, APeerThatRemembersNothingBeginsAnew) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c"}) Push(queue, payload);
  Send(queue, connection);
  EXPECT_TRUE(queue.Acknowledge(2));
  queue.Resume(0);
  Push(queue, "d");
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: c d"));
  EXPECT_TRUE(queue.Acknowledge(2));
  EXPECT_TRUE(queue.empty());
}

TEST(LinkQueue, TheOldestThatWaitsIsLostAndTold) {
  const size_t size = Record::Encode(test::Message("t", "a"), {})->memory_bytes();
  LinkQueue queue(2 * size, kMuch);
  RecordingConnection connection;
  Push(queue, "a");
  Send(queue, connection);
  for (const char* payload : {"b", "c", "d", "e"}) Push(queue, payload, 2);
  EXPECT_EQ(queue.records_lost(), 2u);
  EXPECT_THAT(Send(queue, connection), ElementsAre("2 v2: gap 2 d e"));
  // What was sent is sent again as it was, its gap too.
  for (const char* payload : {"f", "g", "h"}) Push(queue, payload, 2);
  queue.Resume(0);
  EXPECT_THAT(Send(queue, connection),
              ElementsAre("1 v1: a", "2 v2: gap 2 d e", "5 v2: gap 1 g h"));
  queue.Resume(2);
  EXPECT_THAT(Send(queue, connection), ElementsAre("3 v2: d e", "5 v2: gap 1 g h"));
}

TEST(LinkQueue, ALossWithoutARecordBehindItIsToldAtOnce) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  queue.Lose(Gap::OfUnknownCount(GapCause::kPeerLink), 7);
  EXPECT_FALSE(queue.empty());
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v7: gap 0"));
}

void PushGap(LinkQueue& queue) {
  Gap gap{GapCause::kPeerLink};
  gap.Add("t", 1);
  queue.Push(gap, /*interest_version=*/1);
}

TEST(LinkQueue, APushedGapKeepsItsPlaceAmongTheRecordsThatWait) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  Push(queue, "a");
  PushGap(queue);
  PushGap(queue);
  Push(queue, "b");
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: a", "2 v1: gap 2 b"));
  EXPECT_FALSE(queue.HasDone(queue.records_in()));
  EXPECT_TRUE(queue.Acknowledge(3));
  EXPECT_TRUE(queue.HasDone(queue.records_in()));
  EXPECT_EQ(queue.records_sent(), 2U);
}

TEST(LinkQueue, APushedGapIsNotShed) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  PushGap(queue);
  for (const char* payload : {"a", "b", "c"}) Push(queue, payload);
  queue.ShedHalf();
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: gap 2 b c"));
  EXPECT_EQ(queue.records_lost(), 1U);
}

TEST(LinkQueue, ShedsTheOlderHalf) {
  LinkQueue queue(kMuch, kMuch);
  RecordingConnection connection;
  for (const char* payload : {"a", "b", "c", "d"}) Push(queue, payload);
  queue.ShedHalf();
  EXPECT_THAT(Send(queue, connection), ElementsAre("1 v1: gap 2 c d"));
}

}  // namespace
}  // namespace belfry::cluster
