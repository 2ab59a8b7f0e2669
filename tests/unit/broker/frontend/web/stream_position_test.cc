// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/stream_position.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "belfry/v1/broker.pb.h"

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

TEST(StreamPosition, AQuietFilterIsHurriedWhenAnotherForgetsTopics) {
  StreamPosition position(kTwo);
  Begin(position, 0);
  Begin(position, 1);
  const auto checkpoint = [&](uint32_t lane, std::vector<std::string> forgotten) {
    position.OnAttached(lane, {.checkpoint = std::make_shared<core::Checkpoint>(core::Checkpoint{
                                   {{7, 200}}, std::move(forgotten), /*advances=*/true})});
  };
  position.OnMessage(4, "log.a", {1, 10});
  EXPECT_FALSE(position.TakeWishForCheckpoint());
  checkpoint(4, {"log.a"});
  EXPECT_TRUE(position.TakeUrgency());
  EXPECT_TRUE(position.TakeWishForCheckpoint());
  checkpoint(4, {});
  EXPECT_FALSE(position.TakeUrgency());
  checkpoint(5, {});
  EXPECT_TRUE(position.TakeUrgency());
  EXPECT_EQ(ResumeOf(position, kTwo).starts[0]->others_after, (Stores{{7, 200}}));
  EXPECT_FALSE(position.TakeWishForCheckpoint());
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
  EXPECT_FALSE(position.TakeWishForCheckpoint());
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
  stores.push_back({core::MemoryStoreId(1), 5});
  StreamPosition position(kTwo);
  Begin(position, 0, {}, stores);
  const core::ReplayStart start = *ResumeOf(position, kTwo).starts[0];
  EXPECT_EQ(start.at, At::kTime);
  EXPECT_EQ(start.value, static_cast<uint64_t>(kNowUs) - 60'000'000);
  EXPECT_EQ(start.reported, Stores{stores.back()});
}

void TakeCheckpoint(StreamPosition& position, core::Checkpoint checkpoint) {
  position.OnAttached(4, {.checkpoint = std::make_shared<core::Checkpoint>(std::move(checkpoint))});
}

StreamPosition WithManyTopics(const std::vector<Filter>& filters) {
  StreamPosition position(filters);
  Begin(position, 0, {.at = At::kEarliest});
  for (int i = 0; i < 200; ++i) position.OnMessage(4, "log." + std::to_string(i), {1, 0});
  return position;
}

TEST(StreamPosition, TheRestMovesOnOnlyWithACheckpointThatAdvances) {
  StreamPosition position = WithManyTopics(kTwo);
  const core::ReplayStart start = *ResumeOf(position, kTwo).starts[0];
  EXPECT_LT(start.topics.size(), 199u);
  EXPECT_EQ(start.topics.at(0).topic, "log.199");
  EXPECT_TRUE(position.TakeWishForCheckpoint());
  EXPECT_FALSE(position.TakeWishForCheckpoint());

  TakeCheckpoint(position, {.as_of = {{7, 100}}, .forgotten = {"log.199"}});
  const core::ReplayStart waiting = *ResumeOf(position, kTwo).starts[0];
  EXPECT_TRUE(waiting.others_from_earliest);
  // Offsets that did not fit are not kept for the room that this makes.
  EXPECT_EQ(waiting.topics.size(), start.topics.size() - 1);

  TakeCheckpoint(position, {.as_of = {{7, 300}}, .advances = true});
  EXPECT_FALSE(ResumeOf(position, kTwo).starts[0]->others_from_earliest);
  EXPECT_EQ(ResumeOf(position, kTwo).starts[0]->others_after, (Stores{{7, 300}}));
}

TEST(StreamPosition, OnlyAFullIdHasTheSweep) {
  const std::vector<Filter> filters = {kTwo.front()};
  const core::Checkpoint sweep = {.as_of = {{7, 300}, {8, 5}}, .below = 1234};
  StreamPosition few(filters);
  Begin(few, 0, {.at = At::kEarliest});
  TakeCheckpoint(few, sweep);
  EXPECT_TRUE(few.Id().starts_with("2."));

  StreamPosition many = WithManyTopics(filters);
  TakeCheckpoint(many, sweep);
  const core::ReplayStart start = *ResumeOf(many, filters).starts[0];
  EXPECT_EQ(start.swept.as_of, sweep.as_of);
  EXPECT_EQ(start.swept.below, 1234u);
  EXPECT_EQ(start.others_after, (Stores{{7, 100}}));
  EXPECT_TRUE(start.others_from_earliest);
}

TEST(StreamId, OfLiveTopicsHasAHole) { EXPECT_TRUE(ParseStreamId("live", kTwo)->has_hole); }

TEST(StreamId, OfAPublishIsKnownAsSuch) {
  EXPECT_EQ(ParseStreamId("abc-41", kTwo)->after_message, (core::Position{0xabc, 41}));
  EXPECT_EQ(ParseStreamId(IdOfTime(1234), kTwo)->after_unix_us, 1234u);
}

TEST(StreamId, RefusesWhatIsNoId) {
  for (const char* const wrong : {"", "abc", "abc-", "abc-x", "x-1", "AAAA", "2.", "2.AAAA",
                                  "3.AgEAAA", "3.AgEAAAEBBQA", "urn:belfry:12ab"}) {
    EXPECT_FALSE(ParseStreamId(wrong, kTwo)) << wrong;
  }
}

}  // namespace
}  // namespace belfry::frontend::web
