// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/stream_position.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "tests/support/replay_node.h"

namespace belfry::frontend::web {
namespace {

using At = core::ReplayStart::At;
using Stores = std::vector<core::StorePosition>;

const std::vector<Filter> kOne = {{FilterKind::kLiteral, "log.a"}};
const std::vector<Filter> kTwo = {{FilterKind::kWildcard, "log.>"}, {FilterKind::kLiteral, "b"}};
constexpr int64_t kNowUs = 1'000'000'000;

// The filter has the lane 4 + id.
void Begin(StreamPosition& position, uint32_t id, const core::ReplayStart& start = {},
           const Stores& as_of = {{7, 100}}) {
  position.OnStart(id, start, kNowUs);
  position.OnResult({.id = id, .lane = 4 + id, .as_of = as_of});
}

Resume ResumeOf(StreamPosition& position, const std::vector<Filter>& filters) {
  const std::string id = position.Id();
  EXPECT_LE(id.size(), kIdBytesMax);
  return ParseStreamId(id, filters).value();
}

TEST(StreamPosition, OfOneTopicIsThatOfItsLastMessage) {
  StreamPosition position(kOne);
  Begin(position, 0);
  position.OnMessage(4, "log.a", {0xabc, 41});
  EXPECT_EQ(position.Id(), "abc-41");
  EXPECT_EQ(ResumeOf(position, kOne).starts[0]->topics.at(0).next, (core::Position{0xabc, 42}));
}

TEST(StreamPosition, OfSeveralGoesOnInEach) {
  StreamPosition position(kTwo);
  Begin(position, 0);
  Begin(position, 1);
  position.OnAttached(4, {.topic = "log.a", .next = {1, 10}});
  position.OnMessage(4, "log.c", {2, 20});
  position.OnMessage(5, "b", {3, 30});
  position.OnGap(4, core::Gap::OfRetention("log.a", 1, 10, 15));
  const Resume resume = ResumeOf(position, kTwo);
  EXPECT_FALSE(resume.has_hole);
  const core::ReplayStart& first = *resume.starts[0];
  ASSERT_EQ(first.topics.size(), 2u);
  EXPECT_EQ(first.topics[0].topic, "log.a");
  EXPECT_EQ(first.topics[0].next, (core::Position{1, 15}));
  EXPECT_EQ(first.topics[1].next, (core::Position{2, 21}));
  EXPECT_EQ(first.others_after, (Stores{{7, 100}}));
  EXPECT_EQ(resume.starts[1]->topics.at(0).next, (core::Position{3, 31}));
}

TEST(StreamPosition, HasNoTopicWhoseLogIsGone) {
  StreamPosition position(kTwo);
  Begin(position, 0);
  position.OnMessage(4, "log.a", {1, 10});
  position.OnMessage(4, "log.c", {2, 20});
  position.OnAttached(4, {.topic = "log.a", .verdict = core::Verdict::kReset});
  const Resume resume = ResumeOf(position, kTwo);
  ASSERT_EQ(resume.starts[0]->topics.size(), 1u);
  EXPECT_EQ(resume.starts[0]->topics[0].topic, "log.c");
}

TEST(StreamPosition, OfNamedTopicsHasNoNames) {
  std::vector<Filter> filters;
  filters.reserve(40);
  for (int i = 0; i < 40; ++i) {
    filters.emplace_back(FilterKind::kLiteral, std::string(100, 'a') + std::to_string(i));
  }
  StreamPosition position(filters);
  for (uint32_t i = 0; i < filters.size(); ++i) {
    Begin(position, i);
    position.OnMessage(4 + i, filters[i].text, {i + 1, i});
  }
  const Resume resume = ResumeOf(position, filters);
  EXPECT_FALSE(position.wants_checkpoint());
  EXPECT_EQ(resume.starts[0]->topics.at(0).topic, filters[0].text);
  EXPECT_EQ(resume.starts[39]->topics.at(0).next, (core::Position{40, 40}));
}

TEST(StreamPosition, BeforeTheFirstMessageItIsWhereTheEarliestFilterBegan) {
  StreamPosition position(kTwo);
  Begin(position, 0, {}, {{7, 101}});
  Begin(position, 1, {}, {{7, 100}});
  for (const auto& start : ResumeOf(position, kTwo).starts) {
    EXPECT_TRUE(start->topics.empty());
    EXPECT_EQ(start->others_after, (Stores{{7, 100}}));
  }
}

TEST(StreamPosition, AFilterThatHasNotBegunOrIsLiveLeavesAHole) {
  for (const auto& start :
       {std::optional(core::ReplayStart()), std::optional<core::ReplayStart>()}) {
    StreamPosition position(kTwo);
    Begin(position, 0);
    position.OnStart(1, start, kNowUs);
    EXPECT_TRUE(ResumeOf(position, kTwo).has_hole);
  }
}

TEST(StreamPosition, OfAStreamThatCameBackIsWhereItWasUntilSomethingComes) {
  StreamPosition position(kOne);
  position.OnStart(0, ParseStreamId("abc-41", kOne)->starts[0], kNowUs);
  EXPECT_EQ(position.Id(), "abc-41");
}

TEST(StreamPosition, OfAStartInThePastHasWhatHasNotComeYet) {
  StreamPosition position(kTwo);
  Begin(position, 0, {.at = At::kEarliest});
  position.OnMessage(4, "log.b", {2, 0});
  EXPECT_TRUE(ResumeOf(position, kTwo).starts[0]->others_from_earliest);
  Begin(position, 0, {.at = At::kTime, .value = 55});
  const core::ReplayStart start = *ResumeOf(position, kTwo).starts[0];
  EXPECT_EQ(start.at, At::kTime);
  EXPECT_EQ(start.value, 55u);
}

TEST(StreamPosition, TheCommitsOfALargeClusterBecomeATime) {
  Stores stores;
  for (uint64_t store = 1; store <= 200; ++store) stores.push_back({store, 1});
  StreamPosition position(kTwo);
  Begin(position, 0, {}, stores);
  const core::ReplayStart start = *ResumeOf(position, kTwo).starts[0];
  EXPECT_EQ(start.at, At::kTime);
  EXPECT_EQ(start.value, static_cast<uint64_t>(kNowUs) - 60'000'000);
}

TEST(StreamPosition, TheRestMovesOnOnlyWhenAllThatWasListedIsDelivered) {
  test::ReplayNode node;
  core::ReplayCatalog& catalog = *node.broker().node().replay;
  const Stores before = catalog.committed();
  StreamPosition position(kTwo);
  Begin(position, 0, {}, before);
  core::ReplayCatalog::Listing listing;
  for (int i = 0; i < 200; ++i) {
    const std::string topic = "log." + std::to_string(i);
    node.broker().Publish(test::Message(topic, "x"), core::Publisher::Trusted());
    node.broker().SendAppends(0, "");
    node.Settle();
    listing.topics.push_back(catalog.Find(topic).topic);
    if (i != 7) position.OnMessage(4, topic, {listing.topics.back()->epoch(), 0});
  }
  listing.committed = catalog.committed();
  const core::ReplayStart start = *ResumeOf(position, kTwo).starts[0];
  EXPECT_LT(start.topics.size(), 199u);
  EXPECT_EQ(start.topics.at(0).topic, "log.199");
  ASSERT_TRUE(position.wants_checkpoint());
  EXPECT_EQ(position.BeginCheckpoint(), std::vector<uint32_t>{0});
  EXPECT_FALSE(position.OnListed(0, listing, kNowUs));
  EXPECT_EQ(ResumeOf(position, kTwo).starts[0]->others_after, before);
  position.OnMessage(4, "log.7", {listing.topics[7]->epoch(), 0});
  EXPECT_EQ(ResumeOf(position, kTwo).starts[0]->others_after, listing.committed);
}

TEST(StreamId, OfAnEarlierReleaseStillResumes) {
  v1::SubscribeBatch batch;
  batch.add_subscriptions()->mutable_start()->set_now(true);
  v1::TopicPosition& topic =
      *batch.add_subscriptions()->mutable_start()->mutable_resume()->add_topics();
  topic.mutable_next()->set_epoch(3);
  topic.mutable_next()->set_offset(31);
  const Resume resume =
      ParseStreamId(absl::WebSafeBase64Escape(batch.SerializeAsString()), kTwo).value();
  EXPECT_TRUE(resume.has_hole);
  EXPECT_FALSE(resume.starts[0]);
  EXPECT_EQ(resume.starts[1]->topics.at(0).topic, "b");
  EXPECT_EQ(resume.starts[1]->topics.at(0).next, (core::Position{3, 31}));
  EXPECT_FALSE(ParseStreamId("begin", kTwo)->has_hole);
  EXPECT_TRUE(ParseStreamId("live", kTwo)->has_hole);
}

TEST(StreamId, OfAPublishIsKnownAsSuch) {
  EXPECT_EQ(ParseStreamId("abc-41", kTwo)->after_message, (core::Position{0xabc, 41}));
  EXPECT_EQ(ParseStreamId(IdOfTime(1234), kTwo)->after_unix_us, 1234u);
}

TEST(StreamId, RefusesWhatIsNoId) {
  for (const char* const wrong :
       {"", "abc", "abc-", "abc-x", "x-1", "AAAA", "2.", "2.AAAA", "urn:belfry:12ab"}) {
    EXPECT_FALSE(ParseStreamId(wrong, kTwo)) << wrong;
  }
}

}  // namespace
}  // namespace belfry::frontend::web
