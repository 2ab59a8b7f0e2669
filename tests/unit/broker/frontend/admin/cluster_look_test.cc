// SPDX-License-Identifier: Apache-2.0
//
// Operators who look at a whole cluster: what one node asks, and what the others answer, without
// the network between them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/frontend/admin/cluster_overview.h"
#include "broker/frontend/admin/look_answer.h"
#include "broker/frontend/admin/look_up.h"
#include "broker/frontend/admin/overview.h"
#include "broker/frontend/admin/session_status.h"
#include "tests/support/recording_sink.h"
#include "tests/support/replay_node.h"

namespace belfry::frontend::admin {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

// Two reactors that are driven by hand.
struct Node {
  explicit Node(const std::string& id) {
    for (size_t i = 0; i < 2; ++i) sources.brokers.push_back(&core.broker(i));
    sources.node_id = id;
    sources.clock = &core.node().clock;
    sources.readiness = [] { return observability::Readiness{true, {}}; };
    sources.count = [this](v1::NodeStatus& status) { status.set_sessions(clients.size()); };
  }
  std::string Connect(const std::string& client_id) {
    ErrorCode refused = ErrorCode::kNone;
    clients.push_back(core.broker(1).Open(sink, {.client_id = client_id}, &refused));
    return SessionIdText(clients.back()->id());
  }
  void Publish(std::string_view topic, int times, size_t reactor = 0) {
    for (int i = 0; i < times; ++i)
      core.broker(reactor).Publish(test::Message(topic, "x"), core::Publisher::Trusted());
  }

  test::ReplayNode core{{.reactors = 2}};
  NodeSources sources;
  OverviewBoard board{sources, &GatherLists, std::chrono::hours(1)};
  test::RecordingSink sink;
  std::vector<std::unique_ptr<core::Session>> clients;
};

// "a" is asked. It can ask "b" and "c"; "new" is still joining, and there is no link to "gone".
class ClusterLookTest : public testing::Test {
 protected:
  ClusterLookTest() {
    for (const char* id : {"a", "b", "c"}) nodes_.emplace(id, std::make_unique<Node>(id));
    a().sources.peers = [] {
      std::vector<cluster::PeerStatus> peers(4);
      for (size_t i = 0; i < 4; ++i) {
        peers[i].node_id = std::array{"b", "c", "new", "gone"}[i];
        peers[i].answers_looks = i < 2;
        peers[i].sending = i < 3 ? cluster::LinkState::kUp : cluster::LinkState::kDown;
      }
      return peers;
    };
    a().sources.ask_node = [this](const std::string& id, const peer::v1::LookQuestion& question,
                                  const cluster::Looks::Done& done) {
      a().core.broker(0).node().control(0, [this, id, question, done](core::Broker&) {
        if (id == silent_) return done(nullptr);
        AnswerLook(nodes_[id]->sources, nodes_[id]->board, question,
                   [done](const peer::v1::LookAnswer& answer) { done(&answer); });
      });
    };
  }

  Node& a() { return *nodes_["a"]; }
  Node& b() { return *nodes_["b"]; }
  Node& c() { return *nodes_["c"]; }
  // Questions go to and fro a few times.
  void Settle() {
    for (int i = 0; i < 200; ++i) {
      for (const auto& [id, node] : nodes_) node->core.Settle();
    }
  }
  v1::Overview Gather() {
    std::optional<v1::Overview> gathered;
    GatherClusterLists(a().sources, a().board,
                       [&](v1::Overview lists) { gathered = std::move(lists); });
    Settle();
    EXPECT_TRUE(gathered);
    return gathered.value_or(v1::Overview());
  }
  static std::vector<std::string> Missing(const auto& answer) {
    std::vector<std::string> ids;
    for (const v1::MissingNode& node : answer.missing_nodes()) ids.push_back(node.node_id());
    return ids;
  }

  std::map<std::string, std::unique_ptr<Node>> nodes_;
  std::string silent_;
};

TEST_F(ClusterLookTest, ATopicIsTheSumOfAllNodes) {
  a().Publish("town.square", 1);
  b().Publish("town.square", 2, 0);
  b().Publish("town.square", 3, 1);
  c().Publish("town.hall", 5);
  const auto find = [this](const std::string& topic, Whose whose) {
    v1::TopicStatus status;
    LookUpTopic(a().sources, 0, whose, topic,
                [&](const StatusOr<v1::TopicStatus>& found) { status = *found; });
    Settle();
    return status;
  };
  EXPECT_EQ(find("town.square", Whose::kNode).messages_in(), 1u);
  const v1::TopicStatus square = find("town.square", Whose::kCluster);
  EXPECT_EQ(square.messages_in(), 6u);
  EXPECT_GT(square.last_published_unix_ms(), 0);
  EXPECT_THAT(Missing(square), ElementsAre("new", "gone"));
  EXPECT_EQ(find("town.hall", Whose::kCluster).messages_in(), 5u);
  silent_ = "b";
  EXPECT_EQ(find("town.square", Whose::kCluster).messages_in(), 1u);
  EXPECT_THAT(Missing(find("town.square", Whose::kCluster)), ElementsAre("new", "gone", "b"));
}

TEST_F(ClusterLookTest, ASessionIsFoundWhereverItIs) {
  const std::string ann = b().Connect("ann");
  const auto find = [this](const std::string& id, Whose whose) {
    StatusOr<v1::SessionStatus> status = Internal("no answer");
    LookUpSession(a().sources, 1, whose, id,
                  [&](const StatusOr<v1::SessionStatus>& found) { status = found; });
    Settle();
    return status;
  };
  EXPECT_EQ(find(ann, Whose::kNode).status().code(), StatusCode::kNotFound);
  const auto found = find(ann, Whose::kCluster);
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->client_id(), "ann");
  EXPECT_EQ(found->node_id(), "b");
  silent_ = "b";
  const Status nowhere = find(ann, Whose::kCluster).status();
  EXPECT_EQ(nowhere.code(), StatusCode::kNotFound);
  EXPECT_THAT(MessageOf(nowhere), testing::HasSubstr("or be on node b: it does not respond"));
}

TEST_F(ClusterLookTest, TheOverviewHasTheForemostOfAllNodes) {
  // On "b" it is not among the busiest, and counts nevertheless.
  a().Publish("town.square", 50);
  b().Publish("town.square", 1);
  for (int i = 0; i < 30; ++i) b().Publish("busy." + std::to_string(i), 2 + i);
  c().Publish("town.hall", 60);
  a().Connect("ann");
  b().Connect("bob");
  const v1::Overview lists = Gather();
  ASSERT_THAT(lists.busiest_topics(), SizeIs(kOverviewListMax));
  EXPECT_EQ(lists.busiest_topics(0).topic(), "town.hall");
  EXPECT_EQ(lists.busiest_topics(1).topic(), "town.square");
  EXPECT_EQ(lists.busiest_topics(1).messages_in(), 51u);
  EXPECT_EQ(lists.topics_total(), 33u) << "one of them twice";
  ASSERT_THAT(lists.slowest_sessions(), SizeIs(2));
  std::map<std::string, std::string> places;
  for (const auto& session : lists.slowest_sessions())
    places[session.client_id()] = session.node_id();
  EXPECT_EQ(places, (std::map<std::string, std::string>{{"ann", "a"}, {"bob", "b"}}));
  ASSERT_THAT(lists.statuses(), SizeIs(3));
  EXPECT_EQ(lists.statuses(0).node_id(), "a");
  EXPECT_THAT(Missing(lists), ElementsAre("new", "gone"));
}

TEST_F(ClusterLookTest, ASilentNodeIsMissingAndNamedOnce) {
  silent_ = "c";
  c().Publish("town.hall", 60);
  b().Publish("town.square", 1);
  const v1::Overview lists = Gather();
  EXPECT_THAT(lists.busiest_topics(), SizeIs(1));
  EXPECT_THAT(Missing(lists), ElementsAre("new", "gone", "c"));
}

// Page by page, as a list of topics asks.
TEST_F(ClusterLookTest, PagesHoldEachPublishedTopicOfTheRangeOnce) {
  for (int i = 0; i < 3000; ++i)
    b().Publish("t." + std::to_string(i), 1, static_cast<size_t>(i % 2));
  b().Publish("u", 1);
  peer::v1::LookQuestion question;
  question.mutable_published()->set_filter("t.*");
  question.mutable_published()->set_after("t.0");
  std::map<std::string, int> seen;
  int pages = 0;
  for (bool more = true; more;) {
    more = false;
    ++pages;
    AnswerLook(b().sources, b().board, question, [&](const peer::v1::LookAnswer& answer) {
      for (const auto& topic : answer.topics()) ++seen[topic.topic()];
      more = answer.has_next();
      *question.mutable_published()->mutable_from() = answer.next();
    });
    Settle();
  }
  EXPECT_GT(pages, 2);
  EXPECT_THAT(seen, SizeIs(2999));
  EXPECT_EQ(seen["t.2999"], 1);
}

TEST_F(ClusterLookTest, AQuestionOfANewerVersionHasAnEmptyAnswer) {
  bool answered = false;
  AnswerLook(b().sources, b().board, {}, [&](const peer::v1::LookAnswer& answer) {
    answered = true;
    EXPECT_THAT(answer.sessions(), IsEmpty());
  });
  EXPECT_TRUE(answered);
}

}  // namespace
}  // namespace belfry::frontend::admin
