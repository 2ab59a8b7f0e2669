// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/led_topics.h"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "tests/unit/broker/replicas/moves/one_node_places.h"

namespace belfry::replicas {
namespace {

using Route = core::ReplayCatalog::Route;

class LedTopicsTest : public OneNodePlaces {
 protected:
  void Begin(const TopicSettings& settings) {
    EXPECT_TRUE(topics_.Start({{">", settings}}, /*disk_exists=*/true).ok());
    Start();
    ASSERT_TRUE(Becomes(ArrivingLogs::Served::kAll));
  }
  Route Now() {
    return {.copies = true,
            .term = driver_->Find(kGroup)->term(),
            .served = arriving_.times_served(kGroup)};
  }
  core::ReplayCatalog::Listing List() const {
    const auto listed = std::make_shared<std::promise<core::ReplayCatalog::Listing>>();
    auto listing = listed->get_future();
    led_.List({FilterKind::kLiteral, topic_}, core::ReplayCatalog::Want::kLogs,
              [listed](auto found) { listed->set_value(std::move(found)); });
    return listing.get();
  }

  LedTopics led_{*this, topics_, arriving_, around_.listener, around_.clock, around_.log};
  // Runs once, between a lookup in the own store and the check that no log is on its way.
  mutable std::function<void()> after_lookup_;

 private:
  ReplicaCount ReplicasOf(std::string_view) const override {
    if (after_lookup_) std::exchange(after_lookup_, nullptr)();
    return undecided_.value_or(ReplicaCount::Decided(1));
  }
};

TEST_F(LedTopicsTest, TakesWhatWasSentToThisLeadershipAlone) {
  Begin({.replay = ReplayKind::kDisk, .replicas = 3});
  const Route now = Now();
  EXPECT_EQ(led_.OpenFor(topic_, now).error, ErrorCode::kNone);
  EXPECT_EQ(led_.OpenFor(topic_, {.copies = true}).error, ErrorCode::kNone) << "an older release";
  Route before = now;
  --before.served;
  EXPECT_EQ(led_.OpenFor(topic_, before).error, ErrorCode::kOwnerAway);
  before = now;
  ++before.term;
  EXPECT_EQ(led_.OpenFor(topic_, before).error, ErrorCode::kOwnerAway);
}

TEST_F(LedTopicsTest, ALogWaitsUntilItMayBegin) {
  Begin({.replay = ReplayKind::kDisk});
  undecided_ = {ReplicaCount::State::kExpected, 3};
  EXPECT_EQ(led_.Find(topic_).replicas, 3u) << "it is asked for where its copies will be";
  // Publishes to it wait behind this handle.
  EXPECT_NE(&led_.Open(topic_).topic->log(), &own_.log());
  EXPECT_FALSE(own_.log().Find(topic_));
  undecided_.reset();
  EXPECT_TRUE(led_.Open(topic_).topic);
  EXPECT_TRUE(own_.log().Find(topic_));
}

TEST_F(LedTopicsTest, FindsALogThatArrivesDuringTheLookup) {
  Begin({.replay = ReplayKind::kDisk});
  after_lookup_ = [this] { own_.Topic(topic_); };
  EXPECT_TRUE(led_.Find(topic_).topic);
}

TEST_F(LedTopicsTest, ListsALogThatArrivesDuringTheLookup) {
  Begin({.replay = ReplayKind::kDisk});
  after_lookup_ = [this] { own_.Topic(topic_); };
  EXPECT_EQ(List().topics.size(), 1u);
}

TEST_F(LedTopicsTest, AFormerLeaderDoesNotListATopicAsMissing) {
  Begin({.replay = ReplayKind::kDisk, .replicas = 3});
  ASSERT_TRUE(led_.Open(topic_).topic);
  EXPECT_EQ(List().topics.size(), 1u);
  arriving_.Depose(kGroup);
  EXPECT_EQ(List().error, ErrorCode::kOwnerAway);
}

}  // namespace
}  // namespace belfry::replicas
