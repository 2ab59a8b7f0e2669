// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/inspection_calls.h"

#include <gmock/gmock.h>

#include "broker/frontend/admin/session_status.h"
#include "tests/unit/broker/frontend/grpc/admin_harness.h"

namespace belfry::frontend::grpc {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class SessionAdminTest : public AdminHarness {};

std::set<std::string> ClientIds(const std::vector<v1::SessionStatus>& sessions) {
  std::set<std::string> ids;
  for (const v1::SessionStatus& session : sessions) ids.insert(session.client_id());
  return ids;
}

TEST_F(SessionAdminTest, ListsTheSessionsOfAllReactors) {
  Connect(0, {.client_id = "ann"});
  Connect(1, {.client_id = "ben"});
  Connect(2, {.client_id = "cal"});
  Connect(2, {.client_id = "dan"});
  const auto sessions = List<v1::SessionStatus>("ListSessions", v1::ListSessionsRequest());
  EXPECT_THAT(sessions, SizeIs(4));
  EXPECT_THAT(ClientIds(sessions), ElementsAre("ann", "ben", "cal", "dan"));
}

TEST_F(SessionAdminTest, AnEmptyNodeHasAnEmptyList) {
  EXPECT_THAT(List<v1::SessionStatus>("ListSessions", v1::ListSessionsRequest()), IsEmpty());
  EXPECT_THAT(TopicNames(""), IsEmpty());
}

TEST_F(SessionAdminTest, ASessionIsShownExactly) {
  Client& ann = Connect(1, {.client_id = "ann",
                            .principal = "ann@town",
                            .address = "10.0.0.1:5",
                            .incarnation = 9,
                            .resume_token = "0123456789abcdef"});
  Subscribe(ann, 1, Literal("a"));
  Subscribe(ann, 2, Wildcard("b.>"));
  node_.Settle();
  Publish(1, "a");
  node_.Settle();
  ann.sink.set_writable(false);
  Publish(0, "a");
  Publish(2, "b.c");
  node_.Settle();
  Pass(2);
  const std::string id = admin::SessionIdText(ann.session->id());
  const v1::SessionStatus status = Session(id).value();
  EXPECT_EQ(status.session_id(), id);
  EXPECT_EQ(status.client_id(), "ann");
  EXPECT_EQ(status.principal(), "ann@town");
  EXPECT_EQ(status.address(), "10.0.0.1:5");
  EXPECT_EQ(status.incarnation(), 9u);
  EXPECT_EQ(status.state(), v1::SESSION_STATE_ATTENDED);
  EXPECT_EQ(status.subscriptions(), 2u);
  EXPECT_EQ(status.delivered(), 1u);
  EXPECT_EQ(status.queued_messages(), 2u);
  EXPECT_EQ(status.queued_bytes(), ann.session->queued_bytes());
  EXPECT_GT(status.queued_bytes(), 0u);
  EXPECT_EQ(status.unacknowledged_bytes(), ann.session->unacknowledged_bytes());
  EXPECT_GT(status.unacknowledged_bytes(), 0u);
  EXPECT_EQ(status.oldest_ms(), 2000u);
  EXPECT_EQ(status.age_ms(), 2000u);
  EXPECT_EQ(status.dropped(), 0u);
  EXPECT_FALSE(status.slow());

  node_.broker(1).Park(std::move(ann.session));
  Pass(3);
  const v1::SessionStatus parked = Session(id).value();
  EXPECT_EQ(parked.state(), v1::SESSION_STATE_PARKED);
  EXPECT_EQ(parked.parked_ms(), 3000u);
  EXPECT_EQ(parked.oldest_ms(), 2000u) << "it rests";
  EXPECT_EQ(parked.subscriptions(), 2u);
}

TEST_F(SessionAdminTest, TenThousandSessionsComeInSmallStepsAndEachOnce) {
  for (int i = 0; i < 10'000; ++i) {
    Connect(static_cast<size_t>(i % 3), {.client_id = "c" + std::to_string(i)});
  }
  const auto calling = Begin("ListSessions", v1::ListSessionsRequest());
  size_t listed = 0;
  std::set<std::string> ids;
  for (int turn = 0; !calling->call.status() && turn < 1000; ++turn) {
    for (size_t reactor = 0; reactor < 3; ++reactor) node_.Turn(reactor);
    const auto page = calling->call.Take<v1::SessionStatus>();
    EXPECT_LT(page.size(), 2 * admin::kSessionsPerStep);
    listed += page.size();
    ids.merge(ClientIds(page));
    // Sessions come and go meanwhile; those that stay are not disturbed.
    clients_[static_cast<size_t>(turn) * 17]->session.reset();
    Connect(static_cast<size_t>(turn % 3), {.client_id = "late"});
  }
  EXPECT_EQ(calling->call.status(), Status());
  for (int i = 0; i < 10'000; ++i) {
    if (clients_[static_cast<size_t>(i)]->session == nullptr) continue;
    EXPECT_TRUE(ids.contains("c" + std::to_string(i))) << i;
  }
  EXPECT_GE(listed, 9'900u);
}

TEST_F(SessionAdminTest, AListWaitsForItsReader) {
  for (int i = 0; i < 1000; ++i) Connect(1, {.client_id = "c" + std::to_string(i)});
  const auto calling = Begin("ListSessions", v1::ListSessionsRequest(), /*writable=*/false);
  node_.Settle();
  size_t listed = calling->call.Take<v1::SessionStatus>().size();
  EXPECT_LE(listed, 256u);
  for (int round = 0; !calling->call.status() && round < 100; ++round) {
    calling->call.set_writable(true);
    calling->handler->OnWritable();
    calling->call.set_writable(false);
    node_.Settle();
    const size_t page = calling->call.Take<v1::SessionStatus>().size();
    EXPECT_LT(page, 2 * admin::kSessionsPerStep);
    listed += page;
  }
  EXPECT_EQ(listed, 1000u);
  EXPECT_EQ(calling->call.status(), Status());
}

TEST_F(SessionAdminTest, ACallThatClosesInTheMiddleIsForgotten) {
  for (int i = 0; i < 1000; ++i) Connect(1, {.client_id = "c" + std::to_string(i)});
  Subscribe(*clients_[0], 1, Literal("a"));
  const std::string id = admin::SessionIdText(clients_[0]->session->id());
  v1::GetSessionRequest get;
  get.set_session_id(id);
  v1::GetTopicRequest topic;
  topic.set_topic("a");
  std::vector<std::unique_ptr<Calling>> callings;
  callings.push_back(Begin("ListSessions", v1::ListSessionsRequest()));
  callings.push_back(Begin("ListTopics", v1::ListTopicsRequest()));
  callings.push_back(Begin("GetSession", get));
  callings.push_back(Begin("GetTopic", topic));
  // The questions are with the other reactors, or on their way back.
  node_.Turn(0);
  node_.Turn(1);
  callings.clear();
  node_.Settle();
  EXPECT_THAT(TopicNames(""), ElementsAre("a")) << "and others are served";
}

TEST_F(SessionAdminTest, KicksAnAttendedSessionOfAnotherReactor) {
  Client& ann = Connect(2, {.client_id = "ann", .resume_token = "0123456789abcdef"});
  Subscribe(ann, 1, Literal("a"));
  node_.Settle();
  ann.sink.Take();
  const std::string id = admin::SessionIdText(ann.session->id());
  EXPECT_TRUE(Kick(id).ok());
  EXPECT_THAT(ann.sink.Take(), ElementsAre("close KICKED"));
  EXPECT_TRUE(ann.session->retired());
  EXPECT_EQ(node_.interest.size(), 0u);
  EXPECT_EQ(Kick(id).status().code(), StatusCode::kNotFound);
  EXPECT_EQ(Session(id).status().code(), StatusCode::kNotFound);
  EXPECT_THAT(List<v1::SessionStatus>("ListSessions", v1::ListSessionsRequest()), IsEmpty());
}

TEST_F(SessionAdminTest, KicksAParkedSession) {
  Client& ann = Connect(0, {.client_id = "ann", .resume_token = "0123456789abcdef"});
  Subscribe(ann, 1, Literal("a"));
  node_.Settle();
  const std::string id = admin::SessionIdText(ann.session->id());
  node_.broker(0).Park(std::move(ann.session));
  EXPECT_TRUE(Kick(id).ok());
  EXPECT_EQ(node_.interest.size(), 0u);
  EXPECT_THAT(node_.broker(0).sessions(), IsEmpty());
}

TEST_F(SessionAdminTest, ASessionThatEndsBeforeItIsAskedIsNotFound) {
  Client& ann = Connect(1, {.client_id = "ann"});
  v1::KickSessionRequest request;
  request.set_session_id(admin::SessionIdText(ann.session->id()));
  const auto kick = Begin("KickSession", request);
  const auto get = Begin("GetSession", request);
  ann.session.reset();
  node_.Settle();
  EXPECT_EQ(kick->call.status()->code(), StatusCode::kNotFound);
  EXPECT_EQ(get->call.status()->code(), StatusCode::kNotFound);
}

TEST_F(SessionAdminTest, AKickIsAnsweredWhenTheSessionHasEnded) {
  Client& ann = Connect(1, {.client_id = "ann"});
  v1::KickSessionRequest request;
  request.set_session_id(admin::SessionIdText(ann.session->id()));
  const auto calling = Begin("KickSession", request);
  node_.Turn(0);
  EXPECT_FALSE(calling->call.status());
  EXPECT_FALSE(ann.session->retired());
  node_.Turn(1);
  EXPECT_TRUE(ann.session->retired());
  node_.Turn(0);
  EXPECT_EQ(calling->call.status(), Status());
}

TEST_F(SessionAdminTest, WhatIsNoSessionIdIsToldWhatOneLooksLike) {
  for (const std::string id : {"", "1", "ann", "00000000000000001", "000000000000000g",
                               "-000000000000001", "0x00000000000001", " 000000000000001"}) {
    const Status status = Session(id).status();
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument) << id;
    EXPECT_THAT(MessageOf(status), HasSubstr("16 hexadecimal digits"));
    EXPECT_EQ(Kick(id).status().code(), StatusCode::kInvalidArgument) << id;
  }
  EXPECT_EQ(Session("00000000DEADBEEF").status().code(), StatusCode::kNotFound);
}

class SlowSessionsTest : public AdminHarness {
 protected:
  SlowSessionsTest()
      : AdminHarness({.reactors = 2,
                      .lane_bounds = {.messages_max = 4, .age_max = std::chrono::hours(1)}}) {}
  std::set<std::string> Slow() {
    v1::ListSessionsRequest request;
    request.set_slow_only(true);
    return ClientIds(List<v1::SessionStatus>("ListSessions", request));
  }
};

TEST_F(SlowSessionsTest, FromHalfOfABoundAndForAMinuteAfterALoss) {
  Client& ann = Connect(0, {.client_id = "ann"});
  Client& ben = Connect(1, {.client_id = "ben"});
  Subscribe(ann, 1, Literal("a"));
  Subscribe(ben, 1, Literal("b"));
  node_.Settle();
  ann.sink.set_writable(false);
  ben.sink.set_writable(false);
  Publish(0, "a");
  Publish(0, "b");
  node_.Settle();
  EXPECT_THAT(Slow(), IsEmpty());
  Publish(0, "a");
  for (int i = 0; i < 4; ++i) Publish(0, "b");
  node_.Settle();
  EXPECT_THAT(Slow(), ElementsAre("ann", "ben"));
  for (Client* client : {&ann, &ben}) {
    client->sink.set_writable(true);
    client->session->Touch();
  }
  node_.Settle();
  EXPECT_THAT(Slow(), ElementsAre("ben")) << "it has lost one";
  Pass(60);
  EXPECT_THAT(Slow(), ElementsAre("ben"));
  Pass(1);
  EXPECT_THAT(Slow(), IsEmpty());
  EXPECT_EQ(Session(admin::SessionIdText(ben.session->id()))->dropped(), 1u);
}

class InspectionTest : public AdminHarness {
 protected:
  static v1::ListSubscriptionsRequest Of(const std::string& topic, const std::string& client = "") {
    v1::ListSubscriptionsRequest request;
    request.set_topic(topic);
    request.set_client(client);
    return request;
  }
  // "client filter", each.
  std::multiset<std::string> Listed(const v1::ListSubscriptionsRequest& request) {
    std::multiset<std::string> found;
    for (const auto& one : List<v1::SubscriptionStatus>("ListSubscriptions", request)) {
      found.insert(one.client_id() + " " + one.filter());
    }
    return found;
  }
  // How many turns of the reactors the answer takes.
  int TurnsFor(const std::string& method, const google::protobuf::MessageLite& request) {
    const auto calling = Begin(method, request);
    int turns = 0;
    for (; !calling->call.status(); ++turns) {
      for (size_t reactor = 0; reactor < 3; ++reactor) node_.Turn(reactor);
    }
    return turns;
  }
  static v1::ExplainDeliveryRequest Asking(const std::string& client, const std::string& topic) {
    v1::ExplainDeliveryRequest request;
    request.set_client(client);
    request.set_topic(topic);
    return request;
  }
  v1::DeliveryVerdict Why(const std::string& client, const std::string& topic) {
    return Call<v1::DeliveryExplanation>("ExplainDelivery", Asking(client, topic))->verdicts(0);
  }
};

TEST_F(InspectionTest, ListsSubscriptionsByTopicAndByClient) {
  Client& ann = Connect(0, {.client_id = "ann", .principal = "web"});
  Client& ben = Connect(2, {.client_id = "ben", .principal = "web"});
  Subscribe(ann, 1, Literal("chat.1"));
  Subscribe(ann, 2, Wildcard("news.>"));
  Subscribe(ben, 1, Wildcard("chat.*"));
  Subscribe(ben, 2, {FilterKind::kGlob, "*1"});
  node_.Settle();
  EXPECT_THAT(Listed(Of("chat.1")), ElementsAre("ann chat.1", "ben *1", "ben chat.*"));
  EXPECT_THAT(Listed(Of("chat.2", "ben")), ElementsAre("ben chat.*"));
  EXPECT_THAT(Listed(Of("", "ann")), ElementsAre("ann chat.1", "ann news.>"));
  EXPECT_THAT(Listed(Of("", admin::SessionIdText(ben.session->id()))), SizeIs(2));
  EXPECT_THAT(Listed(Of("", "web")), SizeIs(4));
  EXPECT_THAT(Listed(Of("", "nobody")), IsEmpty());
}

TEST_F(InspectionTest, ManySubscribersOfATopicAreEachListedOnce) {
  // The fan-out gives the first number, and a walk through the sessions the second.
  for (const size_t count : {1000u, 10'000u}) {
    while (clients_.size() < count) {
      Client& client = Connect(1, {.client_id = "c" + std::to_string(clients_.size())});
      Subscribe(client, 7, Literal("a"));
      Subscribe(client, 3, Literal("b"));
    }
    node_.Settle();
    const std::multiset<std::string> listed = Listed(Of("a"));
    EXPECT_EQ(listed.size(), count);
    EXPECT_EQ(std::set(listed.begin(), listed.end()).size(), count);
  }
}

TEST_F(InspectionTest, AQuestionTakesNoMoreStepsAmongManyOtherSubscriptions) {
  Client& ann = Connect(1, {.client_id = "ann"});
  Subscribe(ann, 1, Wildcard("chat.*"));
  node_.Settle();
  const auto turns = [this] {
    return std::vector{TurnsFor("ListSubscriptions", Of("chat.1")),
                       TurnsFor("ListSubscriptions", Of("", "ann")),
                       TurnsFor("ExplainDelivery", Asking("ann", "chat.eu.1"))};
  };
  const std::vector<int> alone = turns();
  for (int i = 0; i < 3000; ++i) {
    Client& other = Connect(static_cast<size_t>(i % 3), {.client_id = "c" + std::to_string(i)});
    for (uint32_t id = 1; id <= 10; ++id) Subscribe(other, id, Literal(std::to_string(id)));
  }
  node_.Settle();
  EXPECT_EQ(turns(), alone);
}

TEST_F(InspectionTest, TheNearestOfManyFiltersIsFound) {
  Client& ann = Connect(1, {.client_id = "ann"});
  for (uint32_t id = 1; id <= 2000; ++id) {
    Subscribe(ann, id, Literal("room." + std::to_string(id)));
  }
  node_.Settle();
  EXPECT_EQ(Why("ann", "room.1000").reason(), "");
  const v1::DeliveryVerdict verdict = Why("ann", "room:1000");
  EXPECT_EQ(verdict.reason(), "no_subscription");
  EXPECT_EQ(verdict.nearest(0).filter(), "room.1000");
  EXPECT_THAT(Listed(Of("", "ann")), SizeIs(2000));
}

TEST_F(InspectionTest, AClientThatHasLeftIsRememberedUntilManyOthersHave) {
  const auto visit = [this](const std::string& name, const std::string& token) {
    Connect(1, {.client_id = name, .resume_token = token}).session.reset();
  };
  visit("server", "0123456789abcdef");
  visit("browser", "");
  Pass(90);
  EXPECT_EQ(Why("browser", "a").reason(), "not_connected");
  EXPECT_THAT(Why("browser", "a").explanation(), HasSubstr("disconnected 90s ago"));
  for (size_t i = 0; i < core::Departures::kKeptMax; ++i) visit("other", "");
  EXPECT_FALSE(Why("browser", "a").has_session());
  EXPECT_EQ(Why("server", "a").session().parked_ms(), 90'000u);
}

TEST_F(InspectionTest, DropsInTheClientCountForAMinute) {
  Client& ann = Connect(2, {.client_id = "ann"});
  Subscribe(ann, 1, Literal("a"));
  node_.Settle();
  EXPECT_FALSE(Why("ann", "a").session().has_client_queued());
  ann.session->OnClientReport(/*queued=*/9, /*dropped=*/5);
  ann.session->OnClientReport(/*queued=*/4, /*dropped=*/2);
  EXPECT_EQ(Why("ann", "a").reason(), "dropping");
  EXPECT_EQ(Why("ann", "a").session().client_dropped(), 7u);
  EXPECT_EQ(node_.broker(2).counters().client_queued.value(), 4u);
  Pass(61);
  EXPECT_EQ(Why("ann", "a").reason(), "");
  EXPECT_THAT(Why("ann", "a").notes(),
              ElementsAre(HasSubstr("has dropped 7"), HasSubstr("4 of its messages wait")));
  ann.session.reset();
  EXPECT_EQ(node_.broker(2).counters().client_queued.value(), 0u);
}

}  // namespace
}  // namespace belfry::frontend::grpc
