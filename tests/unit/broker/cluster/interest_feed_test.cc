// SPDX-License-Identifier: Apache-2.0
//
// Both ends of interest: the feed of the node that wants, and what the other makes of it.
#include "broker/cluster/interest_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/peer_interest.h"
#include "tests/support/recording_connection.h"

namespace belfry::cluster {
namespace {

using core::InterestTable;
using Changes = core::InterestTable::Changes;
using test::RecordingConnection;
using testing::HasSubstr;

FilterView TopicFilter(std::string_view text) { return {FilterKind::kLiteral, text}; }

// Node b wants, node a is told.
class InterestFeedTest : public testing::Test {
 protected:
  static constexpr core::DestinationId kB = 1;

  InterestFeedTest() {
    b_.JoinCluster([] {});
    a_.JoinCluster([] {});
    Change("first", 1);
  }
  void Change(std::string_view topic, int by) {
    b_.Change(TopicFilter(topic), 0, {.routed = by, .active = by});
    feed_.Gather(Changes::kRouted);
  }
  // Delivers what the reader has; at most `frames` of it. Returns how many frames that were.
  size_t Tell(InterestFeed::Reader& reader, size_t frames_max = SIZE_MAX) {
    RecordingConnection connection;
    reader.SendTo(connection);
    const std::vector<std::string> frames = connection.Take(PeerStream::kControl);
    for (size_t i = 0; i < std::min(frames.size(), frames_max); ++i) {
      peer::v1::ControlFrame frame;
      EXPECT_TRUE(frame.ParseFromString(frames[i]));
      EXPECT_TRUE(known_.Apply(frame.interest()).ok());
    }
    return frames.size();
  }
  uint32_t Subscribers(std::string_view topic) { return a_.Find(topic).subscribers; }

  InterestTable b_{1};
  InterestFeed feed_{b_};
  InterestTable a_{1};
  PeerInterest known_{a_, kB};
};

TEST_F(InterestFeedTest, ANewPeerIsToldEverythingAndThenWhatChanges) {
  InterestFeed::Reader reader(feed_, 0);
  Tell(reader);
  EXPECT_EQ(Subscribers("first"), 1u);
  EXPECT_EQ(known_.applied(), b_.version());
  EXPECT_EQ(reader.sent_through(), b_.version());

  Change("second", 1);
  Change("first", -1);
  Tell(reader);
  EXPECT_EQ(Subscribers("first"), 0u);
  EXPECT_EQ(Subscribers("second"), 1u);
  EXPECT_EQ(a_.FiltersOf(kB), 1u);
  EXPECT_EQ(known_.applied(), b_.version());
  EXPECT_EQ(Tell(reader), 0u);
}

TEST_F(InterestFeedTest, AVersionComesAtOnceAndItsCountsLater) {
  InterestFeed::Reader reader(feed_, 0);
  Tell(reader);
  Change("first", 1);
  Tell(reader);
  EXPECT_EQ(known_.applied(), b_.version());
  EXPECT_EQ(Subscribers("first"), 1u);
  feed_.Gather(Changes::kAll);
  Tell(reader);
  EXPECT_EQ(Subscribers("first"), 2u);
}

TEST_F(InterestFeedTest, ASubscriberIsCountedOnlyByAVersionThatIncludesIt) {
  InterestFeed::Reader reader(feed_, 0);
  Tell(reader);
  const uint64_t since = known_.applied() + 1;
  peer::v1::InterestDelta delta;
  peer::v1::InterestEntry& entry = *delta.add_entries();
  entry.set_kind(static_cast<uint32_t>(FilterKind::kLiteral));
  entry.set_text("second");
  entry.set_routed(1);
  entry.set_active(1);
  ASSERT_TRUE(known_.Apply(delta).ok());
  EXPECT_EQ(Subscribers("second"), 0u);

  entry.set_text("third");
  delta.set_version(since);
  ASSERT_TRUE(known_.Apply(delta).ok());
  EXPECT_EQ(Subscribers("second"), 1u);
  EXPECT_EQ(known_.VersionOf(a_.Find("second").version), since);
  EXPECT_EQ(a_.FiltersOf(kB), 3u);
}

TEST_F(InterestFeedTest, APeerThatComesBackSoonGoesOnWhereItWas) {
  {
    InterestFeed::Reader reader(feed_, 0);
    Tell(reader);
  }
  known_.Interrupt();
  Change("second", 1);
  Change("third", 1);
  InterestFeed::Reader reader(feed_, known_.applied());
  // That it is up to date, and the two changes.
  EXPECT_EQ(Tell(reader), 3u);
  EXPECT_EQ(a_.FiltersOf(kB), 3u);
  EXPECT_EQ(known_.applied(), b_.version());
}

TEST_F(InterestFeedTest, APeerThatWasAwayForTooLongIsToldEverythingAnew) {
  {
    InterestFeed::Reader reader(feed_, 0);
    Tell(reader);
  }
  known_.Interrupt();
  Change("first", -1);
  const std::string long_name(4000, 'x');
  for (int i = 0; i < 1000; ++i) Change(long_name + std::to_string(i), 1);
  for (int i = 1; i < 1000; ++i) Change(long_name + std::to_string(i), -1);
  InterestFeed::Reader reader(feed_, known_.applied());
  EXPECT_LT(Tell(reader), 100u);
  // What it was not told again is forgotten, after a while.
  EXPECT_EQ(a_.FiltersOf(kB), 2u);
  known_.CleanAll();
  EXPECT_EQ(a_.FiltersOf(kB), 1u);
  EXPECT_EQ(Subscribers(long_name + "0"), 1u);
}

// What changes while everything is told is told again, behind it.
TEST_F(InterestFeedTest, ChangesWhileEverythingIsToldEndInWhatIsTrue) {
  for (int i = 0; i < 1000; ++i) Change(std::to_string(i), 1);
  InterestFeed::Reader reader(feed_, 0);
  for (int i = 0; i < 500; ++i) Change(std::to_string(i), -1);
  Tell(reader);
  known_.CleanAll();
  EXPECT_EQ(a_.FiltersOf(kB), 501u);
  EXPECT_EQ(known_.applied(), b_.version());
}

TEST_F(InterestFeedTest, RoutesStayWhileEverythingIsToldAnew) {
  for (int i = 0; i < 1000; ++i) Change(std::to_string(i), 1);
  {
    InterestFeed::Reader reader(feed_, 0);
    Tell(reader);
  }
  known_.Interrupt();
  const uint64_t applied = known_.applied();
  InterestFeed::Reader reader(feed_, 0);
  EXPECT_GT(Tell(reader, 5), 5u);
  EXPECT_EQ(known_.applied(), applied);
  EXPECT_EQ(a_.FiltersOf(kB), 1001u);
  // Which ends here; the next connection begins again.
  known_.Interrupt();
  known_.CleanAll();
  EXPECT_EQ(a_.FiltersOf(kB), 1001u);
}

// ---- the other end

peer::v1::InterestDelta Delta(uint64_t version, std::string_view topic = "", uint32_t routed = 1) {
  peer::v1::InterestDelta delta;
  delta.set_version(version);
  if (topic.empty()) return delta;
  peer::v1::InterestEntry& entry = *delta.add_entries();
  entry.set_text(std::string(topic));
  entry.set_routed(routed);
  return delta;
}

TEST_F(InterestFeedTest, ARecordIsOfTheVersionByWhichItWasMatched) {
  const uint64_t before = a_.version();
  EXPECT_EQ(known_.VersionOf(before), 0u);
  ASSERT_TRUE(known_.Apply(Delta(7, "t")).ok());
  const uint64_t with_t = a_.version();
  ASSERT_TRUE(known_.Apply(Delta(9)).ok());
  ASSERT_TRUE(known_.Apply(Delta(12, "u")).ok());
  EXPECT_EQ(known_.VersionOf(before), 0u);
  EXPECT_EQ(known_.VersionOf(with_t), 9u);
  EXPECT_EQ(known_.VersionOf(a_.version()), 12u);
  // A part says nothing yet.
  ASSERT_TRUE(known_.Apply(Delta(0, "v")).ok());
  EXPECT_EQ(known_.VersionOf(a_.version()), 12u);
  ASSERT_TRUE(known_.Apply(Delta(13)).ok());
  EXPECT_EQ(known_.VersionOf(a_.version()), 13u);

  for (uint64_t version = 14; version < 10'000; ++version) {
    ASSERT_TRUE(known_.Apply(Delta(version, "t", version)).ok());
  }
  EXPECT_EQ(known_.VersionOf(with_t), std::nullopt);
  known_.Forget();
  EXPECT_EQ(known_.VersionOf(a_.version()), 0u);
}

TEST_F(InterestFeedTest, WhatIsNoFilterIsRefused) {
  peer::v1::InterestDelta delta = Delta(1, std::string(5000, 'x'));
  EXPECT_THAT(MessageOf(known_.Apply(delta)), HasSubstr("5000 bytes"));
  delta = Delta(1, "a..>.b");
  delta.mutable_entries(0)->set_kind(1);
  EXPECT_FALSE(known_.Apply(delta).ok());
  delta.mutable_entries(0)->set_kind(4);
  EXPECT_THAT(MessageOf(known_.Apply(delta)), HasSubstr("unknown kind 4"));
}

}  // namespace
}  // namespace belfry::cluster
