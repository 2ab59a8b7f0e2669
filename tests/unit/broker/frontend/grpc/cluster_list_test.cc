// SPDX-License-Identifier: Apache-2.0
//
// Lists of a whole cluster: the node that is asked, and another one without the network between
// them.
#include <gmock/gmock.h>

#include "broker/frontend/admin/look_answer.h"
#include "broker/frontend/admin/overview.h"
#include "tests/unit/broker/frontend/grpc/admin_harness.h"

namespace belfry::frontend::grpc {
namespace {

using testing::ElementsAre;
using testing::SizeIs;

class ClusterListTest : public AdminHarness {
 protected:
  ClusterListTest() {
    for (const auto& broker : other_.brokers) others_.brokers.push_back(broker.get());
    others_.node_id = "other";
    others_.clock = &other_.clock;
    context_.node_id = "asked";
    context_.peers = [] {
      std::vector<cluster::PeerStatus> peers(2);
      peers[0].node_id = "silent";
      peers[1].node_id = "other";
      for (cluster::PeerStatus& peer : peers) peer.answers_looks = true;
      return peers;
    };
    context_.ask_node = [this](const std::string& id, const peer::v1::LookQuestion& question,
                               const cluster::Looks::Done& done) {
      node_.node.control(0, [this, id, question, done](core::Broker&) {
        ++questions_;
        if (id == "silent") return done(nullptr);
        admin::AnswerLook(others_, board_, question,
                          [done](const peer::v1::LookAnswer& answer) { done(&answer); });
        other_.Settle();
      });
    };
  }

  void PublishThere(size_t reactor, const std::string& topic) {
    other_.broker(reactor).Publish(test::Message(topic, "x"), core::Publisher::Trusted());
  }
  static std::vector<std::string> Missing(const auto& answer) {
    std::vector<std::string> ids;
    for (const v1::MissingNode& node : answer.missing_nodes()) ids.push_back(node.node_id());
    return ids;
  }

  test::HandDrivenNode other_{{.reactors = 2}};
  admin::NodeSources others_;
  admin::OverviewBoard board_{others_, &admin::GatherLists};
  int questions_ = 0;
};

TEST_F(ClusterListTest, ATopicSumsWhatAllReactorsOfAllNodesSay) {
  Publish(0, "b");
  Publish(1, "b");
  PublishThere(0, "b");
  PublishThere(1, "b");
  PublishThere(1, "b");
  PublishThere(1, "a");
  v1::ListTopicsRequest request;
  EXPECT_EQ(List<v1::TopicStatus>("ListTopics", request).at(0).messages_in(), 2u);
  EXPECT_EQ(questions_, 0);
  request.set_cluster(true);
  const auto topics = List<v1::TopicStatus>("ListTopics", request);
  ASSERT_THAT(topics, SizeIs(3));
  EXPECT_EQ(topics[0].topic(), "a");
  EXPECT_EQ(topics[0].messages_in(), 1u);
  EXPECT_EQ(topics[1].topic(), "b");
  EXPECT_EQ(topics[1].messages_in(), 5u);
  EXPECT_EQ(topics[2].topic(), "") << "no topic: who is missing";
  EXPECT_THAT(Missing(topics[2]), ElementsAre("silent"));
}

TEST_F(ClusterListTest, ManyTopicsOfAnotherNodeComeOnceEachInOrder) {
  for (int i = 0; i < 2000; ++i) PublishThere(static_cast<size_t>(i % 2), std::to_string(i));
  v1::ListTopicsRequest request;
  request.set_cluster(true);
  auto topics = List<v1::TopicStatus>("ListTopics", request);
  ASSERT_THAT(topics, SizeIs(2001));
  topics.pop_back();
  EXPECT_TRUE(std::is_sorted(topics.begin(), topics.end(),
                             [](const auto& a, const auto& b) { return a.topic() < b.topic(); }));
  for (const v1::TopicStatus& topic : topics) EXPECT_EQ(topic.messages_in(), 1u) << topic.topic();
}

TEST_F(ClusterListTest, SessionsOfAllNodesSayWhereTheyAre) {
  Connect(2, {.client_id = "here"});
  test::RecordingSink sink;
  std::vector<std::unique_ptr<core::Session>> there;
  for (size_t i = 0; i < 700; ++i) {
    ErrorCode refused = ErrorCode::kNone;
    there.push_back(other_.broker(i % 2).Open(sink, {.client_id = "there"}, &refused));
  }
  v1::ListSessionsRequest request;
  request.set_cluster(true);
  const auto sessions = List<v1::SessionStatus>("ListSessions", request);
  ASSERT_THAT(sessions, SizeIs(702));
  std::set<std::string> ids;
  for (size_t i = 0; i < 701; ++i) {
    EXPECT_EQ(sessions[i].node_id(), sessions[i].client_id() == "here" ? "asked" : "other");
    ids.insert(sessions[i].node_id() + sessions[i].session_id());
  }
  EXPECT_THAT(ids, SizeIs(701));
  EXPECT_EQ(sessions[701].session_id(), "");
  EXPECT_THAT(Missing(sessions[701]), ElementsAre("silent"));
}

TEST_F(ClusterListTest, AReaderWhoDoesNotReadStopsTheQuestions) {
  v1::ListSessionsRequest request;
  request.set_cluster(true);
  const auto calling = Begin("ListSessions", request, /*writable=*/false);
  node_.Settle();
  EXPECT_EQ(questions_, 0);
  calling->call.set_writable(true);
  calling->handler->OnWritable();
  node_.Settle();
  EXPECT_EQ(calling->call.status(), Status());
  EXPECT_EQ(questions_, 2) << "one to the silent node, and one to the other";
}

}  // namespace
}  // namespace belfry::frontend::grpc
