// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/history.h"
#include "broker/replicas/remote/shared_logs.h"
#include "tests/support/counting_reader.h"
#include "tests/support/replay_node.h"
#include "tests/unit/broker/cluster/mesh_fixture.h"

namespace belfry::cluster {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::HandDrivenCluster;
using test::Message;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using At = core::ReplayStart::At;

// Logs of "log." topics in memory, shared with the other nodes.
class Logs final : public HandDrivenCluster::Extension {
 public:
  Logs(HandDrivenCluster::Node& node, const std::string& id)
      : node_(node),
        dispatcher_(node.core.node),
        log_(dispatcher_, node.core.clock,
             {.dispatcher = work_.executor(),
              .readers = work_.executor(),
              .budget = &node.core.node.memory,
              .random = [this, id] { return (uint64_t(id.front()) << 32) + ++random_; }}),
        own_(log_, work_.executor()),
        shared_(node.core.node, own_, node.core.clock, {.node_id = id, .nodes = {"a", "b", "c"}}) {
    const size_t reactors = node.core.brokers.size();
    for (size_t i = 0; i < reactors; ++i) {
      inlets_.push_back(std::make_unique<test::BoundedInbox>(size_t{1} << 30));
      dispatcher_.Connect(static_cast<core::DestinationId>(i), *inlets_.back());
    }
    for (size_t peer = 0; peer < HandDrivenCluster::Node::kPeersMax; ++peer) {
      dispatcher_.Connect(static_cast<core::DestinationId>(reactors + peer), node.WayTo(peer));
    }
    node.core.node.replay = &shared_;
    node.mesh->Share(shared_);
  }

  bool Run() override {
    bool worked = false;
    while (work_.RunOne()) worked = true;
    for (size_t i = 0; i < inlets_.size(); ++i) {
      worked = worked || inlets_[i]->size() != 0 || !node_.core.controls[i].empty();
      inlets_[i]->Drain(node_.core.broker(i));
    }
    return worked;
  }
  replicas::SharedLogs& shared() { return shared_; }
  test::PrefixCatalog& own() { return own_; }
  store::MemoryLog& log() { return log_; }

 private:
  HandDrivenCluster::Node& node_;
  uint64_t random_ = 0;
  test::HandQueue work_;
  core::CommitDispatcher dispatcher_;
  store::MemoryLog log_;
  test::PrefixCatalog own_;
  replicas::SharedLogs shared_;
  std::vector<std::unique_ptr<test::BoundedInbox>> inlets_;
};

class MeshLogsTest : public MeshTest {
 protected:
  MeshLogsTest() {
    town_.extend = [this](HandDrivenCluster::Node& node, const std::string& id) {
      auto logs = std::make_unique<Logs>(node, id);
      logs_[id] = logs.get();
      return logs;
    };
  }

  // A topic whose log is there.
  static std::string TopicOf(const std::string& node) {
    const replicas::ShardMap map({"a", "b", "c"});
    for (int i = 0;; ++i) {
      const std::string topic = "log." + std::to_string(i);
      if (map.OwnerOf(topic) == node) return topic;
    }
  }
  std::unique_ptr<HandDrivenCluster::Client> ClientOf(const std::string& id) {
    auto client = std::make_unique<HandDrivenCluster::Client>(node(id).core.broker());
    EXPECT_TRUE(client->session.TakeProducer("producer of " + id));
    return client;
  }
  void Publish(HandDrivenCluster::Client& client, const std::string& topic,
               const std::string& text) {
    client.session.Publish(Message(topic, text), ++sequence_);
    client.session.EndPublishBatch();
  }
  static void Read(HandDrivenCluster::Client& client, FilterView filter, At at) {
    client.session.SubscribeReplay(1, filter, core::OverflowPolicy::kDropOldest, {.at = at});
  }

  std::map<std::string, Logs*> logs_;
  uint64_t sequence_ = 0;
};

TEST_F(MeshLogsTest, AMessageIsKeptByItsNodeAndReachesAll) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto live = Subscriber("c", Literal(topic));
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "x");
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), ElementsAre("ok_through 1"));
  EXPECT_THAT(live->sink.Take(), ElementsAre(topic + "=x@0"));
  EXPECT_EQ(logs_["b"]->log().Find(topic)->head(), 1u);
  EXPECT_FALSE(logs_["a"]->log().Find(topic));
}

TEST_F(MeshLogsTest, HistoryIsReadFromAnyNode) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  for (const char* text : {"0", "1"}) Publish(*ann, topic, text);
  town_.Settle();
  const auto cat = ClientOf("c");
  Read(*cat, Literal(topic), At::kEarliest);
  town_.Settle();
  EXPECT_THAT(cat->sink.Take(),
              ElementsAre("subscribed 1 lane 4", "lane 4: attached " + topic + "@0 new",
                          "lane 4: " + topic + "=0@0", "lane 4: " + topic + "=1@1"));
  Publish(*ann, topic, "2");
  town_.Settle();
  EXPECT_THAT(cat->sink.Take(), ElementsAre("lane 4: " + topic + "=2@2"));
  EXPECT_EQ(cat->sink.chunks(), 1u) << "what is live came without the log";
}

// As when another thread moves the log, or another node begins to lead.
TEST_F(MeshLogsTest, ALogThatGoesAwayDuringAReadIsNoReset) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "0");
  town_.Settle();
  logs_["b"]->own().GoOfflineAfter(/*finds=*/1);
  const auto cat = ClientOf("c");
  Read(*cat, Wildcard("log.>"), At::kEarliest);
  town_.Run(seconds(1));
  EXPECT_THAT(cat->sink.Take(),
              ElementsAre("subscribed 1 lane 4", "lane 4: attached " + topic + "@0 new",
                          "lane 4: " + topic + "=0@0"));
}

TEST_F(MeshLogsTest, ALogThatGoesAwayDuringADeletionIsNotReportedAsDeleted) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  for (int finds = 1; finds <= 4; ++finds) {
    logs_["b"]->own().GoOfflineAfter(0);
    logs_["b"]->own().set_offline(false);
    Publish(*ann, topic, "0");
    town_.Run(seconds(1));
    ASSERT_TRUE(logs_["b"]->log().Find(topic));
    logs_["b"]->own().GoOfflineAfter(finds);
    std::optional<Status> answer;
    logs_["c"]->shared().Delete(topic, [&](const Status& status) { answer = status; });
    town_.Run(seconds(1));
    ASSERT_TRUE(answer);
    const bool is_kept = static_cast<bool>(logs_["b"]->log().Find(topic));
    EXPECT_EQ(answer->code(), is_kept ? StatusCode::kUnavailable : StatusCode::kOk) << finds;
  }
}

TEST_F(MeshLogsTest, ALogThatGoesAwayDuringAListingIsNotReportedAsMissing) {
  town_.StartTogether({"a", "b", "c"});
  logs_["b"]->own().GoOfflineAfter(/*finds=*/1);
  ErrorCode error = ErrorCode::kNone;
  logs_["c"]->shared().List({FilterKind::kLiteral, TopicOf("b")}, core::ReplayCatalog::Want::kLogs,
                            [&](const auto& listing) { error = listing.error; });
  town_.Run(seconds(1));
  EXPECT_EQ(error, ErrorCode::kStoreOffline);
}

TEST_F(MeshLogsTest, AFetchLooksAgainForALogThatHasMoved) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "0");
  town_.Settle();
  for (const At at : {At::kEarliest, At::kTime}) {
    for (int lookup = 1; lookup <= 4; ++lookup) {
      logs_["b"]->own().RefuseLookup(lookup);
      test::CountingReader counter;
      core::History history(node("c").core.broker(), counter, {.topic = topic, .start = {.at = at}});
      history.Begin();
      town_.Run(seconds(1));
      EXPECT_EQ(counter.end, ErrorCode::kNone) << lookup;
      EXPECT_EQ(counter.messages, 1U) << lookup;
    }
  }
}

// A client of c fetches a topic whose log is moving to b.
class ArrivingLogTest : public MeshLogsTest {
 protected:
  ArrivingLogTest() {
    town_.StartTogether({"a", "b", "c"});
    const auto ann = ClientOf("a");
    Publish(*ann, TopicOf("b"), "0");
    town_.Settle();
    logs_["b"]->own().SetArriving(true);
  }
  void BeginFetch() {
    history_.emplace(node("c").core.broker(), counter_,
                     core::History::Request{.topic = TopicOf("b"), .guard = &guard_});
    history_->Begin();
    town_.Settle();
  }
  void PassSecond() {
    town_.Run(seconds(1));
    node("c").core.broker().Tick();
    town_.Settle();
  }

  rights::Guard guard_;
  test::CountingReader counter_;
  std::optional<core::History> history_;
};

TEST_F(ArrivingLogTest, AFetchWaitsForIt) {
  BeginFetch();
  PassSecond();
  EXPECT_EQ(counter_.end, std::nullopt);
  logs_["b"]->own().SetArriving(false);
  PassSecond();
  EXPECT_EQ(counter_.end, ErrorCode::kNone);
  EXPECT_EQ(counter_.messages, 1U);
}

TEST_F(ArrivingLogTest, AFetchFailsAfterThreeSeconds) {
  BeginFetch();
  PassSecond();
  PassSecond();
  EXPECT_EQ(counter_.end, std::nullopt);
  PassSecond();
  EXPECT_EQ(counter_.end, ErrorCode::kOwnerAway);
}

TEST_F(ArrivingLogTest, AFetchDoesNotWaitForANodeThatIsGone) {
  town_.KillProcess("b");
  town_.Run(seconds(10));
  BeginFetch();
  EXPECT_EQ(counter_.end, ErrorCode::kOwnerAway);
}

TEST_F(ArrivingLogTest, AFetchMayBeAbandonedWhileItWaits) {
  BeginFetch();
  history_.reset();
  logs_["b"]->own().SetArriving(false);
  PassSecond();
  EXPECT_EQ(counter_.end, std::nullopt);
  EXPECT_EQ(counter_.messages, 0U);
}

TEST_F(MeshLogsTest, AListingOfReplicatedTopicsWaitsOnlyForANodeThatHasNotSaidGoodbye) {
  town_.StartTogether({"a", "b", "c"});
  logs_["c"]->own().PlaceInShards();
  const auto is_answered_at_once = [&] {
    const auto is_answered = std::make_shared<bool>();
    logs_["c"]->shared().List(Wildcard("log.>"), core::ReplayCatalog::Want::kForReader,
                              [is_answered](const auto&) { *is_answered = true; });
    town_.Settle();
    return *is_answered;
  };
  node("b").mesh->Stop();
  town_.Run(milliseconds(100));
  town_.KillProcess("b");
  town_.Settle();
  EXPECT_TRUE(is_answered_at_once());
  town_.KillProcess("a");
  town_.Settle();
  EXPECT_FALSE(is_answered_at_once());
}

TEST_F(MeshLogsTest, ALongListingIsTakenInSlices) {
  constexpr size_t kSlices = 8;
  town_.StartTogether({"a", "b", "c"});
  const replicas::ShardMap homes({"a", "b", "c"});
  for (size_t i = 0, made = 0; made < kSlices * replicas::SharedLogs::kLogsPerTurn; ++i) {
    const std::string topic = "log." + std::to_string(i);
    if (homes.OwnerOf(topic) == "a" && logs_["a"]->own().Open(topic).topic) ++made;
  }
  size_t listed = 0;
  logs_["a"]->shared().List(Wildcard("log.>"), core::ReplayCatalog::Want::kLogs,
                            [&](const auto& listing) { listed = listing.topics.size(); });
  logs_["a"]->Run();
  auto& controls = node("a").core.controls[0];
  size_t most_lookups = 0;
  while (!controls.empty()) {
    const size_t before = logs_["a"]->own().found();
    for (const auto& step : std::exchange(controls, {})) step(node("a").core.broker());
    most_lookups = std::max(most_lookups, logs_["a"]->own().found() - before);
  }
  town_.Settle();
  EXPECT_EQ(listed, kSlices * replicas::SharedLogs::kLogsPerTurn);
  EXPECT_GT(most_lookups, 0U);
  EXPECT_LE(most_lookups, 2 * replicas::SharedLogs::kLogsPerTurn);
}

TEST_F(MeshLogsTest, TheStoreOfAShardWithoutALeaderIsNotReportedAsReplaced) {
  town_.StartTogether({"a", "b", "c"});
  replicas::SharedLogs& logs = logs_["c"]->shared();
  const auto list_after = [&](const std::vector<core::StorePosition>& checkpoint) {
    std::optional<ErrorCode> error;
    logs.List(Wildcard("log.>"), {core::ReplayCatalog::Want::kForReader, checkpoint},
              [&](const auto& listing) { error = listing.error; });
    town_.Settle();
    return error;
  };
  const std::vector<core::StorePosition> with_a_disk = {{.store = 7}};
  EXPECT_EQ(list_after(with_a_disk), ErrorCode::kNone) << "no shard exists: the disk is gone";

  peer::v1::Service service;
  peer::v1::LedGroup& only_led = *service.add_leads();
  only_led.set_group(1);
  only_led.set_term(1);
  logs.OnService("b", service, node("c").core.clock.Now());
  EXPECT_EQ(list_after(with_a_disk), ErrorCode::kOwnerAway);
  EXPECT_EQ(list_after(logs.committed()), ErrorCode::kNone);
}

TEST_F(MeshLogsTest, NowIsTheSameOnAllNodes) {
  town_.StartTogether({"a", "b", "c"});
  const auto ann = ClientOf("a");
  const std::vector<std::string> topics = {TopicOf("a"), TopicOf("b"), TopicOf("c")};
  for (const std::string& topic : topics) Publish(*ann, topic, "before");
  town_.Settle();
  const auto cat = ClientOf("c");
  Read(*cat, Wildcard("log.>"), At::kNow);
  town_.Settle();
  EXPECT_THAT(cat->sink.Take(), ElementsAre("subscribed 1 lane 4"));
  for (const std::string& topic : topics) {
    Publish(*ann, topic, "after");
    town_.Settle();
    EXPECT_THAT(cat->sink.Take(), ElementsAre("lane 4: attached " + topic + "@1 new",
                                              "lane 4: " + topic + "=after@1"));
  }
}

// Until its node has told of the topic, c cannot take what comes of it.
TEST_F(MeshLogsTest, WhatANewTopicHasLostMeanwhileIsTold) {
  town_.StartTogether({"a", "b", "c"});
  const auto ann = ClientOf("a");
  const std::string topic = TopicOf("b");
  logs_["b"]->own().settings().retain_messages = 2;
  for (const At at : {At::kEarliest, At::kNow, At::kTime}) {
    logs_["b"]->log().Delete(topic, {});
    logs_["b"]->own().RaiseVersion();
    const auto cat = ClientOf("c");
    Read(*cat, Wildcard("log.>"), at);
    town_.Settle();
    EXPECT_THAT(cat->sink.Take(), ElementsAre("subscribed 1 lane 4"));
    for (int i = 0; i < 5; ++i) Publish(*ann, topic, std::to_string(i));
    town_.Settle();
    EXPECT_THAT(cat->sink.Take(),
                ElementsAre("lane 4: attached " + topic + "@0 new",
                            "lane 4: gap " + topic + ":3@0-3 total=3", "lane 4: " + topic + "=3@3",
                            "lane 4: " + topic + "=4@4"));
  }
}

TEST_F(MeshLogsTest, AReaderMissesNothingWhileItsNodeIsCutOff) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "0");
  const auto cat = ClientOf("c");
  town_.Settle();
  Read(*cat, Literal(topic), At::kEarliest);
  town_.Settle();
  cat->sink.Take();
  town_.Cut("b", "c");
  town_.Cut("c", "b");
  // Longer than anything is kept for c.
  for (int i = 1; i <= 5; ++i) {
    Publish(*ann, topic, std::to_string(i));
    town_.Run(seconds(10));
  }
  EXPECT_THAT(cat->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
  EXPECT_THAT(logs_["c"]->shared().AbsentHomes(), ElementsAre("b"));
  town_.Mend("b", "c");
  town_.Mend("c", "b");
  town_.Run(seconds(5));
  EXPECT_THAT(cat->sink.Take(),
              ElementsAre("lane 4: " + topic + "=1@1", "lane 4: " + topic + "=2@2",
                          "lane 4: " + topic + "=3@3", "lane 4: " + topic + "=4@4",
                          "lane 4: " + topic + "=5@5"));
}

// One direction of a link comes before the other, and what is committed in between is told to
// nobody.
TEST_F(MeshLogsTest, AReaderHasTheLastMessageWheneverTheWayIsFree) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  const auto cat = ClientOf("c");
  Read(*cat, Literal(topic), At::kNow);
  town_.Settle();
  int hits = 0;
  for (int cut = 0; cut < 10; ++cut) {
    town_.Cut("b", "c");
    town_.Cut("c", "b");
    town_.Run(seconds(40));
    town_.Mend("b", "c");
    town_.Mend("c", "b");
    const auto in_between = [&] {
      return StatusOf("c", "b").sending == LinkState::kUp &&
             StatusOf("b", "c").sending != LinkState::kUp;
    };
    for (int step = 0; step < 200 && !in_between(); ++step) town_.Run(milliseconds(50));
    hits += in_between() ? 1 : 0;
    Publish(*ann, topic, "last");
    town_.Run(seconds(10));
    EXPECT_THAT(cat->sink.Take(),
                testing::Contains("lane 4: " + topic + "=last@" + std::to_string(cut)));
  }
  EXPECT_GT(hits, 0) << "else this tests nothing";
}

TEST_F(MeshLogsTest, AReaderBeginsWithWhatIsThere) {
  town_.StartTogether({"a", "b", "c"});
  const std::string away = TopicOf("b");
  const std::string here = TopicOf("a");
  const auto ann = ClientOf("a");
  for (const std::string& topic : {away, here}) Publish(*ann, topic, "0");
  town_.Settle();
  town_.Cut("b", "c");
  town_.Cut("c", "b");
  town_.Run(seconds(7));
  const auto cat = ClientOf("c");
  Read(*cat, Wildcard("log.>"), At::kEarliest);
  // Where "now" is only all of them can tell.
  const auto cid = ClientOf("c");
  Read(*cid, Wildcard("log.>"), At::kNow);
  town_.Run(seconds(1));
  EXPECT_THAT(cat->sink.Take(),
              ElementsAre("notice OWNER_AWAY lane 4", "subscribed 1 lane 4",
                          "lane 4: attached " + here + "@0 new", "lane 4: " + here + "=0@0"));
  EXPECT_THAT(cid->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
  town_.Mend("b", "c");
  town_.Mend("c", "b");
  town_.Run(seconds(5));
  EXPECT_THAT(cat->sink.Take(),
              ElementsAre("lane 4: attached " + away + "@0 new", "lane 4: " + away + "=0@0"));
  EXPECT_THAT(cid->sink.Take(), ElementsAre("subscribed 1 lane 4"));
}

// Else a reader at the end of its log would be deaf, and think that nothing happens.
TEST_F(MeshLogsTest, ARunningReaderIsToldThatItsNodeIsAway) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "0");
  Read(*ann, Literal(topic), At::kEarliest);
  const auto other = ClientOf("a");
  Read(*other, Literal(TopicOf("c")), At::kEarliest);
  town_.Settle();
  ann->sink.Take();
  other->sink.Take();
  town_.Kill("b");
  town_.Run(seconds(2));
  EXPECT_THAT(ann->sink.Take(), IsEmpty()) << "it may only be restarting";
  town_.Run(seconds(10));
  EXPECT_THAT(ann->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
  EXPECT_THAT(other->sink.Take(), IsEmpty());
}

TEST_F(MeshLogsTest, OneThatWaitsForTheFirstMessageIsToldToo) {
  town_.StartTogether({"a", "b", "c"});
  const auto ann = ClientOf("a");
  Read(*ann, Literal(TopicOf("b")), At::kNow);
  const auto all = ClientOf("a");
  Read(*all, Wildcard("log.>"), At::kNow);
  town_.Settle();
  ann->sink.Take();
  all->sink.Take();
  town_.Kill("b");
  town_.Run(seconds(10));
  EXPECT_THAT(ann->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
  EXPECT_THAT(all->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
}

// It can be asked, and does not tell.
TEST_F(MeshLogsTest, AReaderHearsFromANodeThatCannotConnectToItsOwn) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  const auto cat = ClientOf("c");
  Read(*cat, Literal(topic), At::kEarliest);
  town_.Settle();
  cat->sink.Take();
  town_.network.Bar(town_.AddressOf("b"), town_.AddressOf("c"));
  town_.Break("b", "c");
  // Longer than its node is waited for.
  town_.Run(std::chrono::minutes(1));
  for (int i = 0; i < 3; ++i) {
    Publish(*ann, topic, std::to_string(i));
    town_.Run(seconds(6));
    EXPECT_THAT(cat->sink.Take(), testing::Contains("lane 4: " + topic + "=" + std::to_string(i) +
                                                    "@" + std::to_string(i)));
  }
}

TEST_F(MeshLogsTest, ATroubleIsToldOnceHoweverOftenItIsMet) {
  town_.StartTogether({"a", "b", "c"});
  town_.network.Bar(town_.AddressOf("b"), town_.AddressOf("a"));
  town_.Break("a", "b");
  town_.Kill("c");
  town_.Run(seconds(1));
  const auto early = ClientOf("a");
  Read(*early, Literal(TopicOf("c")), At::kNow);
  town_.Run(seconds(10));
  const auto late = ClientOf("a");
  Read(*late, Wildcard("log.>"), At::kNow);
  town_.Run(std::chrono::minutes(1));
  EXPECT_THAT(early->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
  EXPECT_THAT(late->sink.Take(), ElementsAre("notice OWNER_AWAY lane 4"));
}

// By its own connection alone, whose Hello was under way.
TEST_F(MeshLogsTest, WhatANodeDoesForOthersIsKnownInTheEnd) {
  town_.StartTogether({"a", "b"});
  town_.network.Bar(town_.AddressOf("a"), town_.AddressOf("b"));
  town_.Cut("a", "b");
  town_.Break("a", "b");
  town_.Run(milliseconds(1500));
  peer::v1::Service service;
  service.set_drained(true);
  node("b").mesh->SetService(service);
  town_.Run(milliseconds(100));
  town_.Mend("a", "b");
  town_.Run(seconds(10));
  EXPECT_TRUE(StatusOf("a", "b").drained);
}

// It waits for c to connect, and reads nothing that it is asked meanwhile.
TEST_F(MeshLogsTest, ANodeThatHasNotJoinedIsAsGoodAsAway) {
  town_.options.join_timeout = std::chrono::minutes(1);
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  town_.Kill("b");
  town_.network.Bar(town_.AddressOf("c"), town_.AddressOf("b"));
  town_.Start("b");
  town_.Run(seconds(1));
  Publish(*ann, topic, "0");
  town_.Run(seconds(5));
  ASSERT_FALSE(node("b").mesh->ready());
  EXPECT_THAT(ann->sink.Take(), testing::Contains("outcome 1 OWNER_AWAY"));
  town_.Run(std::chrono::minutes(1));
  Publish(*ann, topic, "1");
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), testing::Contains("ok_through 2"));
}

TEST_F(MeshLogsTest, WhatATopicNoLongerKeepsReachesItsSubscribers) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto live = Subscriber("c", Literal(topic));
  const auto ann = ClientOf("a");
  // Node a does not know that yet.
  logs_["b"]->own().MakeAllLive();
  Publish(*ann, topic, "x");
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), ElementsAre("ok_through 1"));
  EXPECT_THAT(live->sink.Take(), ElementsAre(topic + "=x"));
}

TEST_F(MeshLogsTest, AStoreThatIsOfflineElsewhereRefusesAsOnesOwn) {
  town_.StartTogether({"a", "b", "c"});
  logs_["b"]->own().set_offline(true);
  const auto ann = ClientOf("a");
  Read(*ann, Literal(TopicOf("b")), At::kNow);
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), ElementsAre(HasSubstr("STORE_OFFLINE")));
}

TEST_F(MeshLogsTest, AShortBreakIsADelayAndStoresNothingTwice) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  Publish(*ann, topic, "0");
  // Its answer is lost with the connection.
  for (int i = 0; i < 3; ++i) {
    node("a").Turn();
    town_.network.Deliver(PeerStream::kLogs);
    node("b").Turn();
  }
  EXPECT_EQ(logs_["b"]->log().Find(topic)->head(), 1u);
  town_.Break("a", "b");
  Publish(*ann, topic, "1");
  town_.Run(seconds(2));
  EXPECT_THAT(ann->sink.Take(), testing::Contains("ok_through 2"));
  EXPECT_EQ(logs_["b"]->log().Find(topic)->head(), 2u);
}

TEST_F(MeshLogsTest, APublishWhoseNodeIsAwayFails) {
  town_.StartTogether({"a", "b", "c"});
  const std::string topic = TopicOf("b");
  const auto ann = ClientOf("a");
  town_.Kill("b");
  town_.Run(seconds(1));
  Publish(*ann, topic, "0");
  town_.Run(seconds(1));
  EXPECT_THAT(ann->sink.Take(), IsEmpty()) << "it may be back";
  town_.Run(seconds(3));
  EXPECT_THAT(ann->sink.Take(), testing::Contains("outcome 1 OWNER_AWAY"));
  Publish(*ann, topic, "1");
  town_.Settle();
  EXPECT_THAT(ann->sink.Take(), testing::Contains("outcome 2 OWNER_AWAY")) << "at once";
}

TEST_F(MeshLogsTest, ANodeWithOtherTopicsIsRefused) {
  town_.Start("a");
  town_.logs_digest = 2;
  town_.Start("b");
  town_.Run(seconds(1));
  EXPECT_FALSE(node("b").mesh->membership().let_in());
  EXPECT_THAT(node("b").mesh->membership().refusal(), HasSubstr("different [[topics]]"));
}

TEST_F(MeshLogsTest, ALongListComesInParts) {
  town_.StartTogether({"a", "b", "c"});
  const auto ann = ClientOf("a");
  constexpr int kTopics = 5000;
  for (int i = 0; i < kTopics; ++i) Publish(*ann, "log.many." + std::to_string(i), "x");
  town_.Settle();
  size_t listed = 0;
  logs_["c"]->shared().List(Wildcard("log.many.*"), core::ReplayCatalog::Want::kLogs,
                            [&](const core::ReplayCatalog::Listing& listing) {
                              EXPECT_EQ(listing.committed.size(), 3u);
                              listed = listing.topics.size();
                            });
  town_.Settle();
  EXPECT_EQ(listed, size_t{kTopics});
}

}  // namespace
}  // namespace belfry::cluster
