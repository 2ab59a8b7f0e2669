// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions that begin with the values of keys, and mirrors, across reconnects and retention.
#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>
#include <string>

#include "client-lib/src/mirror_table.h"
#include "tests/unit/client-lib/replay_harness.h"

namespace belfry::client {
namespace {

using std::chrono::milliseconds;

class ValuesHarness : public ReplayHarness {
 public:
  // Answers the most recent subscribe request.
  void Begin(uint32_t topics_with_values, v1::Verdict verdict = v1::VERDICT_NEW) {
    const uint32_t id = LastSubscribe().id();
    transport().FinishWrites();
    v1::ServerFrame frame;
    v1::SubscribeResult* result = frame.mutable_subscribed()->add_results();
    result->set_id(id);
    result->set_lane(kReplayLane);
    result->set_verdict(verdict);
    result->set_topics_with_values(topics_with_values);
    transport().Say(frame);
  }
  void Value(const std::string& topic, const std::string& key, const std::string& payload,
             uint64_t offset, uint64_t epoch = kEpoch) {
    v1::ServerFrame frame;
    frame.mutable_deliver()->set_lane(kReplayLane);
    AddMessage(&frame, topic, payload);
    frame.mutable_deliver()->mutable_messages(0)->set_key(key);
    v1::Run* run = frame.mutable_deliver()->add_runs();
    run->set_topic(topic);
    run->set_epoch(epoch);
    run->set_base_offset(offset);
    run->set_count(1);
    transport().Say(frame);
  }
  void ValuesSent(const std::string& topic, uint64_t next, uint64_t epoch = kEpoch) {
    v1::ServerFrame frame;
    v1::TopicAttached* sent = frame.mutable_attached();
    sent->set_lane(kReplayLane);
    sent->set_topic(topic);
    sent->mutable_next()->set_epoch(epoch);
    sent->mutable_next()->set_offset(next);
    sent->set_passed(true);
    sent->set_values_sent(true);
    transport().Say(frame);
  }
};

TEST(Values, AReconnectResumesInTheMiddleOfTheInitialValues) {
  ValuesHarness harness;
  ReplayLog log;
  harness.Connect();
  Subscription made =
      harness.core->Subscribe(Wildcard("*"), log.handler(), log.options(Start::State()));
  EXPECT_TRUE(harness.LastSubscribe().start().state());
  harness.Begin(1);
  harness.Attach("a", 0);
  harness.Value("a", "x", "1", 5);
  harness.Value("a", "y", "1", 9);
  EXPECT_EQ(log.Take(), (Lines{"confirmed", "verdict new", "attached a new 7:0", "a@5", "a@9"}));
  EXPECT_TRUE(made.positions().topics.empty()) << "another process needs all values";
  harness.Reconnect();
  v1::Resume resume = harness.LastSubscribe().start().resume();
  EXPECT_TRUE(resume.state());
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), (Lines{"a 7:10"}));
  EXPECT_EQ(resume.topics(0).values_end(), 100u);
  harness.Begin(1, v1::VERDICT_RESUMED);
  harness.Attach("a", 10, v1::VERDICT_RESUMED);
  harness.ValuesSent("a", 100);
  harness.Value("a", "x", "2", 100);
  EXPECT_EQ(made.positions().topics.at("a").offset, 101u);
  harness.Reconnect();
  resume = harness.LastSubscribe().start().resume();
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), (Lines{"a 7:101"}));
  EXPECT_EQ(resume.topics(0).values_end(), 0u);
}

TEST(Values, AReconnectDuringCatchUpRequestsAllValuesAgain) {
  ValuesHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made =
      harness.core->Subscribe(Wildcard("*"), log.handler(), log.options(Start::State()));
  harness.Begin(1);
  harness.Attach("a", 0);
  harness.Value("a", "x", "1", 99);
  harness.Value("a", "y", "2", 100);
  harness.Reconnect();
  EXPECT_TRUE(harness.LastSubscribe().start().resume().state());
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), Lines{});
}

TEST(Values, AreDeliveredAgainAfterAGap) {
  ValuesHarness harness;
  ReplayLog log;
  harness.Connect();
  const Subscription made =
      harness.core->Subscribe(Literal("a"), log.handler(), log.options(Start::State()));
  harness.Begin(1);
  harness.Attach("a", 0);
  harness.Value("a", "x", "1", 99);
  harness.ValuesSent("a", 100);
  log.Take();
  harness.ReplayGap(v1::GAP_CAUSE_RETENTION, "a", 100, 150);
  harness.Attach("a", 0, v1::VERDICT_GAPPED);
  harness.Value("a", "x", "1", 99);
  harness.Value("a", "y", "1", 140);
  EXPECT_EQ(log.Take(), (Lines{"gap3 a 7:100-150", "attached a gapped 7:0", "a@99", "a@140"}));
}

TEST(Values, AreCompleteOnceEveryTopicHasSentItsValues) {
  ValuesHarness harness;
  ReplayLog log;
  harness.Connect();
  Subscription made =
      harness.core->Subscribe(Wildcard("*"), log.handler(), log.options(Start::State()));
  harness.Begin(2);
  harness.Attach("a", 0);
  harness.ValuesSent("a", 100);
  // Retention overtook the subscription, so the values of "a" are sent again.
  harness.Attach("a", 0, v1::VERDICT_GAPPED);
  harness.ValuesSent("a", 200);
  EXPECT_FALSE(made.WaitUntilComplete(milliseconds(0)));
  harness.Attach("b", 0);
  harness.ValuesSent("b", 100);
  EXPECT_TRUE(made.WaitUntilComplete(milliseconds(0)));
  // A subscription that matches no topic is complete as soon as it is confirmed.
  Subscription none =
      harness.core->Subscribe(Wildcard("x.*"), log.handler(), log.options(Start::State()));
  EXPECT_FALSE(none.WaitUntilComplete(milliseconds(0)));
  harness.Begin(0);
  EXPECT_TRUE(none.WaitUntilComplete(milliseconds(0)));
}

class MirrorTest : public testing::Test {
 protected:
  MirrorTest() {
    harness_.Connect();
    mirror_ = Mirror(table_, harness_.core->Follow(Wildcard("*"), table_));
    harness_.Begin(1);
    harness_.Attach("t", 0);
    harness_.Value("t", "a", "1", 0);
    harness_.Value("t", "b", "2", 1);
    harness_.ValuesSent("t", 100);
    EXPECT_EQ(Changes(), (Lines{"a=1", "b=2"}));
  }
  Lines Changes() { return std::exchange(changes_, {}); }
  Lines Held() const {
    Lines lines;
    for (const Message& message : mirror_.Values()) {
      lines.push_back(std::string(message.key()) + "=" + std::string(message.payload()));
    }
    std::sort(lines.begin(), lines.end());
    EXPECT_EQ(mirror_.size(), lines.size());
    return lines;
  }

  ValuesHarness harness_;
  Lines changes_;
  std::shared_ptr<MirrorTable> table_ =
      std::make_shared<MirrorTable>([this](const Message& message, bool removed) {
        const std::string key(message.key());
        changes_.push_back(removed ? "-" + key : key + "=" + std::string(message.payload()));
        if (key == "throws") throw std::runtime_error("no");
      });
  Mirror mirror_;
};

TEST_F(MirrorTest, HasTheValuesAndFollowsChanges) {
  EXPECT_TRUE(mirror_.WaitUntilComplete(milliseconds(0)));
  harness_.Value("t", "a", "3", 100);
  harness_.Value("t", "b", "", 101);
  harness_.Value("t", "never", "", 102);
  EXPECT_EQ(Changes(), (Lines{"a=3", "-b"}));
  EXPECT_EQ(Held(), Lines{"a=3"});
  EXPECT_EQ(mirror_.Get("t", "a")->position(), (Position{kEpoch, 100}));
  EXPECT_FALSE(mirror_.Get("t", "b"));
  EXPECT_FALSE(mirror_.Get("other", "a"));
  EXPECT_EQ(mirror_.Values("t").size(), 1u);
  // The mirror ignores a message of a topic without a log.
  harness_.Deliver("live", "x");
  EXPECT_EQ(mirror_.size(), 1u);
}

TEST_F(MirrorTest, AfterAGapOnlyWhatHasChangedIsReported) {
  harness_.Value("t", "c", "3", 100);
  Changes();
  harness_.ReplayGap(v1::GAP_CAUSE_RETENTION, "t", 101, 150);
  harness_.Attach("t", 0, v1::VERDICT_GAPPED);
  harness_.Value("t", "a", "1", 0);
  EXPECT_EQ(Held(), (Lines{"a=1", "b=2", "c=3"})) << "it never has less than there is";
  harness_.Value("t", "c", "4", 140);
  harness_.ValuesSent("t", 150);
  EXPECT_EQ(Changes(), (Lines{"c=4", "-b"}));
  EXPECT_EQ(Held(), (Lines{"a=1", "c=4"}));
}

TEST_F(MirrorTest, ALogThatIsReplacedOrDeletedTakesItsValuesWithIt) {
  harness_.ReplayGap(v1::GAP_CAUSE_TOPIC_RESET, "t", 100, 100);
  harness_.Attach("t", 0, v1::VERDICT_RESET, kEpoch + 1);
  harness_.Value("t", "a", "1", 0, kEpoch + 1);
  harness_.ValuesSent("t", 1, kEpoch + 1);
  EXPECT_EQ(Changes(), (Lines{"a=1", "-b"}));
  v1::ServerFrame gone;
  gone.mutable_attached()->set_lane(kReplayLane);
  gone.mutable_attached()->set_topic("t");
  gone.mutable_attached()->set_verdict(v1::VERDICT_RESET);
  gone.mutable_attached()->set_values_sent(true);
  harness_.transport().Say(gone);
  EXPECT_EQ(Changes(), Lines{"-a"});
  harness_.Reconnect();
  EXPECT_EQ(ReplayHarness::Asked(harness_.LastSubscribe()), Lines{});
}

TEST_F(MirrorTest, KeepsItsValuesAcrossAReconnect) {
  harness_.Reconnect();
  harness_.Begin(0, v1::VERDICT_RESUMED);
  harness_.Attach("t", 100, v1::VERDICT_RESUMED);
  harness_.Value("t", "a", "3", 100);
  EXPECT_EQ(Changes(), Lines{"a=3"});
  EXPECT_EQ(Held(), (Lines{"a=3", "b=2"}));
}

TEST_F(MirrorTest, AHandlerThatThrowsMissesNothing) {
  harness_.Value("t", "throws", "1", 100);
  harness_.Attach("t", 0, v1::VERDICT_GAPPED);
  harness_.ValuesSent("t", 200);
  Lines removed = Changes();
  std::sort(removed.begin(), removed.end());
  EXPECT_EQ(removed, (Lines{"-a", "-b", "-throws", "throws=1"}));
  EXPECT_EQ(harness_.core->stats().handlers_threw, 2u);
}

}  // namespace
}  // namespace belfry::client
