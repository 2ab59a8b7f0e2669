// SPDX-License-Identifier: Apache-2.0
//
// Every method asks who calls, and whether they may. A new method fails here until it is in the
// list, with what it answers a caller without rights.
#include "broker/frontend/grpc/login_gate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "belfry/v1/broker.pb.h"
#include "broker/frontend/admin/overview_board.h"
#include "broker/frontend/grpc/services.h"
#include "tests/support/api_context.h"
#include "tests/support/fake_call.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/some_users.h"

namespace belfry::frontend::grpc {
namespace {

using testing::AllOf;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

struct Calling {
  explicit Calling(reactor::Reactor& reactor) : call(reactor) {}
  ~Calling() {
    if (handler != nullptr) handler->OnClosed(Status());
  }
  test::FakeCall call;
  std::unique_ptr<rpc::CallHandler> handler;
};

v1::ClientFrame HelloWith(const std::string& token) {
  v1::ClientFrame frame;
  frame.mutable_hello()->set_min_version(1);
  frame.mutable_hello()->set_max_version(1);
  frame.mutable_hello()->set_client_id("test");
  frame.mutable_hello()->set_token(token);
  return frame;
}

class LoginGateTest : public testing::Test {
 protected:
  LoginGateTest()
      : reactor_(0, node_.clock), overview_(context_, [](const auto&, const auto& done) {
          v1::Overview overview;
          for (const char* topic : {"rooms.1", "orders.eu"}) {
            overview.add_busiest_topics()->set_topic(topic);
          }
          done(std::move(overview));
        }) {
    context_.brokers = {&node_.broker()};
    context_.clock = &node_.clock;
    context_.readiness = [] { return observability::Readiness{true, {}}; };
    context_.settings = [] { return std::vector<admin::Setting>(); };
    context_.overview = &overview_;
    context_.set_drained = [](bool) { return true; };
    context_.backups.run = [](const auto& work) { work(); };
    context_.backups.make = [](const auto&) { return Internal("no store here"); };
    AddServices(table_, context_);
    table_.Wrap([&](const std::string& path, rpc::HandlerFactory make_handler) {
      paths_.push_back(path);
      return make_handler;
    });
  }
  ~LoginGateTest() override { overview_.Stop(); }

  std::unique_ptr<Calling> Begin(const std::string& path, const std::string& token,
                                 const google::protobuf::MessageLite& request) {
    auto calling = std::make_unique<Calling>(reactor_);
    if (!token.empty()) calling->call.set_authorization("Bearer " + token);
    calling->handler = table_.Find(path)->make_handler(calling->call);
    if (calling->call.status()) return calling;
    calling->handler->OnMessage(request.SerializeAsString());
    calling->handler->OnHalfClose();
    node_.Settle();
    return calling;
  }
  // What a session answers.
  std::vector<v1::ServerFrame> Send(Calling& calling, const v1::ClientFrame& frame) {
    calling.handler->OnMessage(frame.SerializeAsString());
    node_.Settle();
    return calling.call.Take<v1::ServerFrame>();
  }
  std::string StatusOf(Calling& calling) {
    if (!calling.call.status()) return "no answer";
    return calling.call.status()->ok() ? "OK" : MessageOf(*calling.call.status());
  }

  test::HandDrivenNode node_;
  test::ApiContext api_{node_};
  test::SomeUsers users_{api_};
  reactor::Reactor reactor_;
  ServiceContext context_{api_.context};
  admin::OverviewBoard overview_;
  rpc::ServiceTable table_;
  std::vector<std::string> paths_;
};

// Of a caller that has no right to the topic orders.eu.
std::map<std::string, std::unique_ptr<google::protobuf::MessageLite>> Requests() {
  std::map<std::string, std::unique_ptr<google::protobuf::MessageLite>> requests;
  const auto add = [&](const std::string& method, auto request) {
    requests["/belfry.v1." + method] = std::make_unique<decltype(request)>(std::move(request));
  };
  add("Broker/Session", HelloWith(""));
  v1::PublishRequest publish;
  publish.add_messages()->set_topic("orders.eu");
  add("Broker/Publish", publish);
  v1::SubscribeRequest subscribe;
  subscribe.add_filters()->set_text("orders.eu");
  add("Broker/Subscribe", subscribe);
  v1::FetchRequest fetch;
  fetch.set_topic("orders.eu");
  add("Broker/Fetch", fetch);
  add("Admin/GetNode", v1::GetNodeRequest());
  add("Admin/GetOverview", v1::GetOverviewRequest());
  add("Admin/ListNodes", v1::ListNodesRequest());
  add("Admin/GetSettings", v1::GetSettingsRequest());
  add("Admin/ListSessions", v1::ListSessionsRequest());
  add("Admin/GetSession", v1::GetSessionRequest());
  add("Admin/KickSession", v1::KickSessionRequest());
  v1::ListSubscriptionsRequest subscriptions;
  subscriptions.set_topic("orders.eu");
  add("Admin/ListSubscriptions", subscriptions);
  add("Admin/FindHolders", v1::FindHoldersRequest());
  v1::ExplainDeliveryRequest why;
  why.set_client("web-1");
  why.set_topic("orders.eu");
  add("Admin/ExplainDelivery", why);
  add("Admin/ListTopicRules", v1::ListTopicRulesRequest());
  add("Admin/GetDiskUse", v1::GetDiskUseRequest());
  add("Admin/ListDeadLetters", v1::ListDeadLettersRequest());
  add("Admin/ListPendingMessages", v1::ListPendingMessagesRequest());
  v1::ListPublishersRequest publishers;
  publishers.set_topic("orders.eu");
  add("Admin/ListPublishers", publishers);
  add("Admin/ListTopics", v1::ListTopicsRequest());
  v1::GetTopicRequest topic;
  topic.set_topic("orders.eu");
  add("Admin/GetTopic", topic);
  v1::SetTopicRequest set;
  set.set_topic("orders.eu");
  add("Admin/SetTopic", set);
  add("Admin/EnsureTopics", set);
  v1::DeleteTopicRequest remove;
  remove.set_topic("orders.eu");
  add("Admin/DeleteTopic", remove);
  add("Admin/GetGroup", v1::GetGroupRequest());
  add("Admin/ChangeGroup", v1::ChangeGroupRequest());
  add("Admin/DrainNode", v1::DrainNodeRequest());
  add("Admin/ChangeNodes", v1::ChangeNodesRequest());
  add("Admin/RecoverTopics", v1::RecoverTopicsRequest());
  add("Admin/Backup", v1::BackupRequest());
  add("Admin/BackupGroups", v1::BackupGroupsRequest());
  add("Admin/WhoAmI", v1::WhoAmIRequest());
  v1::CheckRightRequest check;
  check.set_user("root");
  check.set_right("publish");
  check.set_topic("orders.eu");
  add("Admin/CheckRight", check);
  return requests;
}

TEST_F(LoginGateTest, EveryMethodAsksWhoCalls) {
  const auto requests = Requests();
  for (const std::string& path : paths_) {
    if (!path.starts_with("/belfry.")) continue;
    ASSERT_TRUE(requests.contains(path)) << path << " is new: say above what it is asked";
    for (const char* token : {"", "wrong"}) {
      const auto calling = Begin(path, token, *requests.at(path));
      EXPECT_THAT(StatusOf(*calling), StartsWith("UNAUTHENTICATED: ")) << path;
    }
  }
}

TEST_F(LoginGateTest, EveryMethodAsksWhatTheCallerMayDo) {
  const auto requests = Requests();
  for (const auto& [path, request] : requests) {
    const auto calling = Begin(path, "guest", *request);
    if (path == "/belfry.v1.Admin/WhoAmI" || path == "/belfry.v1.Broker/Session") continue;
    if (path == "/belfry.v1.Admin/FindHolders") {
      EXPECT_EQ(calling->call.Take<v1::FindHoldersResponse>().at(0).ByteSizeLong(), 0u);
      continue;
    }
    if (path == "/belfry.v1.Broker/Publish") {
      const auto answers = calling->call.Take<v1::PublishResponse>();
      ASSERT_EQ(answers.size(), 1u);
      EXPECT_EQ(answers[0].outcomes(0).error().code(),
                static_cast<uint32_t>(ErrorCode::kPermissionDenied));
      continue;
    }
    EXPECT_THAT(StatusOf(*calling), StartsWith("PERMISSION_DENIED: ")) << path;
  }
}

// To somebody who may do something, they refuse the same.
TEST_F(LoginGateTest, RightsToOtherTopicsDoNotHelp) {
  const auto requests = Requests();
  for (const char* method :
       {"Broker/Subscribe", "Broker/Fetch", "Admin/GetSettings", "Admin/KickSession",
        "Admin/GetTopic", "Admin/SetTopic", "Admin/DeleteTopic", "Admin/DrainNode",
        "Admin/ChangeNodes", "Admin/RecoverTopics", "Admin/Backup", "Admin/CheckRight",
        "Admin/EnsureTopics", "Admin/ListSubscriptions", "Admin/ExplainDelivery",
        "Admin/BackupGroups", "Admin/ListPublishers"}) {
    const std::string path = std::string("/belfry.v1.") + method;
    const auto calling = Begin(path, "chat", *requests.at(path));
    EXPECT_THAT(StatusOf(*calling), StartsWith("PERMISSION_DENIED: ")) << path;
  }
  const auto calling =
      Begin("/belfry.v1.Admin/GetTopic", "chat", *requests.at("/belfry.v1.Admin/GetTopic"));
  EXPECT_EQ(StatusOf(*calling), "PERMISSION_DENIED: chat may not operate orders.eu");
}

TEST_F(LoginGateTest, WhatIsNoTopicIsRefusedLikeOthers) {
  for (const char* name : {"", "$", "$c", "a\nb"}) {
    v1::FetchRequest fetch;
    fetch.set_topic(name);
    const auto calling = Begin("/belfry.v1.Broker/Fetch", "chat", fetch);
    EXPECT_THAT(StatusOf(*calling), StartsWith("PERMISSION_DENIED: "));
  }
}

// Proxies add their own.
TEST_F(LoginGateTest, WithoutUsersNobodyLooksAtTheHeader) {
  users_.authenticator().Prepare(config::Config()).value()();
  Calling calling(reactor_);
  calling.call.set_authorization("Negotiate x");
  calling.handler = table_.Find("/belfry.v1.Admin/GetNode")->make_handler(calling.call);
  EXPECT_FALSE(calling.call.status());
}

TEST_F(LoginGateTest, ListsLeaveOutWhatTheCallerMayNotSee) {
  for (const char* topic : {"rooms.1", "orders.eu"}) {
    v1::PublishRequest publish;
    publish.add_messages()->set_topic(topic);
    Begin("/belfry.v1.Broker/Publish", "root", publish);
  }
  const auto topics = [&](const std::string& token) {
    const auto calling = Begin("/belfry.v1.Admin/ListTopics", token, v1::ListTopicsRequest());
    std::vector<std::string> names;
    for (const auto& topic : calling->call.Take<v1::TopicStatus>()) names.push_back(topic.topic());
    return names;
  };
  EXPECT_THAT(topics("chat"), ElementsAre("rooms.1"));
  EXPECT_THAT(topics("root"), ElementsAre("orders.eu", "rooms.1"));
}

TEST_F(LoginGateTest, ACallWaitsForItsPasswordToBeChecked) {
  Calling calling(reactor_);
  // chat:secret
  calling.call.set_authorization("Basic Y2hhdDpzZWNyZXQ=");
  calling.handler = table_.Find("/belfry.v1.Admin/WhoAmI")->make_handler(calling.call);
  EXPECT_FALSE(calling.call.reading());
  users_.CheckPasswords();
  node_.Settle();
  EXPECT_TRUE(calling.call.reading());
  calling.handler->OnMessage("");
  calling.handler->OnHalfClose();
  const auto answers = calling.call.Take<v1::WhoAmIResponse>();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].user(), "chat");
  EXPECT_EQ(answers[0].login(), "password");
  ASSERT_EQ(answers[0].rights_size(), 5);
  EXPECT_EQ(answers[0].rights(0).right(), "publish");
  EXPECT_EQ(answers[0].rights(0).rules(1).pattern(), "rooms.staff");
  EXPECT_TRUE(answers[0].rights(0).rules(1).deny());
  EXPECT_EQ(answers[0].rights(0).rules(1).from(), "user chat");
}

TEST_F(LoginGateTest, ACallMayEndWhileItsPasswordIsChecked) {
  {
    Calling calling(reactor_);
    calling.call.set_authorization("Basic Y2hhdDpzZWNyZXQ=");
    calling.handler = table_.Find("/belfry.v1.Admin/WhoAmI")->make_handler(calling.call);
  }
  users_.CheckPasswords();
  node_.Settle();
}

// ---- sessions

TEST_F(LoginGateTest, WithdrawnRightsEndSubscriptionsThatNeedThem) {
  Calling calling(reactor_);
  calling.handler = table_.Find("/belfry.v1.Broker/Session")->make_handler(calling.call);
  ASSERT_TRUE(Send(calling, HelloWith("chat")).at(0).has_welcome());
  v1::ClientFrame subscribe;
  for (const char* filter : {"rooms.1", "rooms.>", "orders.eu"}) {
    v1::Subscribe& one = *subscribe.mutable_subscribe()->add_subscriptions();
    one.set_id(static_cast<uint32_t>(subscribe.subscribe().subscriptions_size()));
    one.mutable_filter()->set_text(filter);
    one.mutable_filter()->set_kind(v1::FILTER_KIND_WILDCARD);
  }
  std::map<uint32_t, v1::Verdict> verdicts;
  const auto note = [&](const std::vector<v1::ServerFrame>& frames) {
    verdicts.clear();
    for (const v1::ServerFrame& frame : frames) {
      for (const auto& result : frame.subscribed().results())
        verdicts[result.id()] = result.verdict();
    }
  };
  note(Send(calling, subscribe));
  EXPECT_THAT(verdicts, ElementsAre(std::pair(1u, v1::VERDICT_NEW), std::pair(2u, v1::VERDICT_NEW),
                                    std::pair(3u, v1::VERDICT_REFUSED)));

  users_.Set("", R"(["rooms.1"])");
  node_.clock.Advance(std::chrono::seconds(1));
  node_.broker().Tick();
  node_.Settle();
  note(calling.call.Take<v1::ServerFrame>());
  EXPECT_THAT(verdicts, ElementsAre(std::pair(2u, v1::VERDICT_REFUSED)));

  // And then the user is gone.
  config::Config others;
  others.users.emplace_back().name = "other";
  users_.authenticator().Prepare(others).value()();
  node_.clock.Advance(std::chrono::seconds(1));
  node_.broker().Tick();
  node_.Settle();
  EXPECT_THAT(StatusOf(calling), StartsWith("UNAUTHENTICATED: "));
}

TEST_F(LoginGateTest, AUserHasLimits) {
  users_.Set("", R"(["rooms.>"])",
             "connections = 1\nsubscriptions = 1\npublishes_per_second = 2\n");
  const std::string limited = std::to_string(static_cast<uint32_t>(ErrorCode::kRateLimited));
  const auto open = [&] {
    auto calling = std::make_unique<Calling>(reactor_);
    calling->handler = table_.Find("/belfry.v1.Broker/Session")->make_handler(calling->call);
    return calling;
  };
  auto first = open();
  ASSERT_TRUE(Send(*first, HelloWith("chat")).at(0).has_welcome());
  auto second = open();
  v1::ClientFrame hello = HelloWith("chat");
  hello.mutable_hello()->set_client_id("another");
  Send(*second, hello);
  EXPECT_THAT(StatusOf(*second), StartsWith("RATE_LIMITED: "));

  v1::ClientFrame subscribe;
  for (const char* filter : {"rooms.1", "rooms.2"}) {
    v1::Subscribe& one = *subscribe.mutable_subscribe()->add_subscriptions();
    one.set_id(static_cast<uint32_t>(subscribe.subscribe().subscriptions_size()));
    one.mutable_filter()->set_text(filter);
    one.mutable_filter()->set_kind(v1::FILTER_KIND_WILDCARD);
  }
  std::map<uint32_t, std::string> errors;
  for (const v1::ServerFrame& frame : Send(*first, subscribe)) {
    for (const auto& result : frame.subscribed().results()) {
      errors[result.id()] = std::to_string(result.error().code());
    }
  }
  EXPECT_THAT(errors, ElementsAre(std::pair(1u, "0"), std::pair(2u, limited)));

  v1::PublishRequest publish;
  for (int i = 0; i < 3; ++i) publish.add_messages()->set_topic("rooms.1");
  const auto publishing = Begin("/belfry.v1.Broker/Publish", "chat", publish);
  const auto answers = publishing->call.Take<v1::PublishResponse>();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].outcomes(1).error().code(), 0u);
  EXPECT_EQ(std::to_string(answers[0].outcomes(2).error().code()), limited);
  EXPECT_TRUE(answers[0].outcomes(2).error().retryable());

  const auto asking = Begin("/belfry.v1.Admin/WhoAmI", "chat", v1::WhoAmIRequest());
  const auto who = asking->call.Take<v1::WhoAmIResponse>();
  ASSERT_EQ(who.at(0).limits_size(), 3);
  EXPECT_EQ(who[0].limits(0).name(), "connections");
  EXPECT_EQ(who[0].limits(0).now(), 1u);
  EXPECT_FALSE(who[0].limits(2).has_now());

  // Its place is free for another.
  first.reset();
  auto third = open();
  EXPECT_TRUE(Send(*third, hello).at(0).has_welcome());
}

TEST_F(LoginGateTest, ASessionIsRenewedByATokenOfTheSameUser) {
  Calling calling(reactor_);
  calling.handler = table_.Find("/belfry.v1.Broker/Session")->make_handler(calling.call);
  ASSERT_TRUE(Send(calling, HelloWith("chat")).at(0).has_welcome());
  v1::ClientFrame auth;
  auth.mutable_auth()->set_token("chat");
  EXPECT_TRUE(Send(calling, auth).at(0).has_heartbeat());
  for (const char* other : {"root", "wrong"}) {
    auth.mutable_auth()->set_token(other);
    const auto frames = Send(calling, auth);
    ASSERT_EQ(frames.size(), 1u);
    EXPECT_EQ(frames[0].notice().error().code(),
              static_cast<uint32_t>(ErrorCode::kUnauthenticated));
  }
  EXPECT_FALSE(calling.call.status());
}

}  // namespace
}  // namespace belfry::frontend::grpc
