// SPDX-License-Identifier: Apache-2.0
//
// Tests who may claim a standby, which limits it counts against, and how moves are counted. The
// simulation (tests/sim/session_moves) tests message delivery.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/config/config.h"
#include "broker/core/session/standbys.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::cluster {
namespace {

using core::MoveResult;
using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr FilterView kNews{FilterKind::kLiteral, "news"};

class SessionMove : public testing::Test {
 protected:
  struct Client {
    test::RecordingSink sink;
    std::unique_ptr<core::Session> session;
  };

  SessionMove() {
    town_.has_client_addresses = true;
    town_.memory_limit = 1 << 20;
    for (const std::string id : {"a", "b"}) {
      town_.Start(id).mesh->AnswerLooksBy([](const auto&, const auto& reply) { reply({}); });
      node(id).users = &users_[id];
      SetUsers(id, {});
    }
    town_.Run(std::chrono::seconds(1));
    peer::v1::Service service;
    service.set_clients(true);
    town_.nodes.at("b")->mesh->SetService(service);
    town_.Run(milliseconds(100));
    Open("a", old_, Own("first"));
    old_.session->Subscribe(1, kNews, core::OverflowPolicy::kDropOldest);
    town_.Settle();
    EXPECT_THAT(old_.sink.Take(), ElementsAre("subscribed 1"));
  }
  ~SessionMove() override { broker("b").standbys().Close(); }

  core::Node& node(const std::string& id) { return town_.nodes.at(id)->core.node; }
  core::Broker& broker(const std::string& id) { return town_.nodes.at(id)->core.broker(); }
  uint64_t Counted(MoveResult result) {
    return node("b").moves.results.at(static_cast<size_t>(result));
  }

  void SetUsers(const std::string& id, config::UserLimits limits, const std::string& topic = ">",
                const std::string& first = "ann") {
    config::Config config;
    for (const std::string& name : {first, std::string("ben")}) {
      config::UserConfig& user = config.users.emplace_back();
      user.name = name;
      user.grants.allow.at(static_cast<size_t>(Right::kSubscribe)) = {topic};
      user.grants.limits = limits;
    }
    users_[id].Set(std::make_shared<rights::Users>(config, /*anonymous=*/false));
  }
  static core::SessionOptions Own(std::string token, const std::string& last_token = "") {
    return {.client_id = "web",
            .principal = "ann",
            .incarnation = 7,
            .resume_token = std::move(token),
            .reconnected = !last_token.empty(),
            .last_token = last_token,
            .last_frames = 1};
  }
  void Open(const std::string& id, Client& client, core::SessionOptions options) {
    options.login =
        std::make_shared<rights::Login>(users_[id], rights::Identity{.user = options.principal});
    ErrorCode refused = ErrorCode::kNone;
    client.session = broker(id).Open(client.sink, std::move(options), &refused);
    ASSERT_NE(client.session, nullptr);
  }
  // The client leaves node a, and misses a message.
  void Leave() {
    broker("a").GoAway(ErrorCode::kNodeDrained, std::chrono::seconds(2));
    town_.Run(milliseconds(100));
    EXPECT_THAT(old_.sink.Take(), ElementsAre("go_away NODE_DRAINED 0"));
    old_.session.reset();
    town_.Run(milliseconds(100));
    town_.nodes.at("a")->Publish("news", "between");
    town_.Settle();
  }
  // Connects a client to node b, subscribes it, and returns what it receives.
  std::vector<std::string> Arrive(core::SessionOptions options, uint32_t id = 1) {
    Client next;
    Open("b", next, std::move(options));
    next.session->Subscribe(id, kNews, core::OverflowPolicy::kDropOldest);
    town_.Settle();
    return next.sink.Take();
  }

  std::map<std::string, rights::UsersInForce> users_;
  test::HandDrivenCluster town_;
  Client old_;
};

TEST_F(SessionMove, OnlyItsClientClaimsAStandby) {
  Leave();
  std::vector<core::SessionOptions> strangers(4, Own("other", "first"));
  strangers[0].principal = "ben";
  strangers[1].client_id = "another";
  strangers[2].incarnation = 8;
  strangers[3].last_token = "guess";
  for (const core::SessionOptions& stranger : strangers) {
    EXPECT_THAT(Arrive(stranger), ElementsAre("subscribed 1", "gap total=?"));
  }
  EXPECT_THAT(Arrive(Own("second", "first")), ElementsAre("subscribed 1", "news=between"));
  EXPECT_EQ(Counted(MoveResult::kWhole), 1u);
  EXPECT_THAT(Arrive(Own("third", "first")), ElementsAre("subscribed 1", "gap total=?"));
}

TEST_F(SessionMove, AClientMayUseOtherIds) {
  Leave();
  EXPECT_THAT(Arrive(Own("second", "first"), 9), ElementsAre("subscribed 9", "news=between"));
}

TEST_F(SessionMove, AClientThatMayNotSubscribeGetsNothingOfItsStandby) {
  Leave();
  SetUsers("b", {}, "weather");
  Client next;
  Open("b", next, Own("second", "first"));
  town_.Run(std::chrono::seconds(5));
  EXPECT_THAT(next.sink.Take(), IsEmpty());
  EXPECT_EQ(Counted(MoveResult::kLimit), 1u);
}

TEST_F(SessionMove, AUserThatTheTargetDoesNotKnowGetsNoStandby) {
  SetUsers("b", {}, ">", "carl");
  Leave();
  EXPECT_EQ(node("b").moves.standbys, 0u);
  EXPECT_EQ(Counted(MoveResult::kLimit), 1u);
}

TEST_F(SessionMove, AStandbyCountsForItsUserUntilItExpires) {
  const auto usage = users_["b"].usage().Of("ann");
  Leave();
  EXPECT_EQ(std::pair(usage->connections.load(), usage->subscriptions.load()), std::pair(1ul, 1ul));
  EXPECT_EQ(town_.nodes.at("a")->Publish("news", "counted once").subscribers, 1u);
  // The standby counts as parked, so that it does not delay a drain of its node.
  EXPECT_EQ(broker("b").counters().sessions_parked.value(), 1u);
  town_.Run(std::chrono::seconds(6));
  EXPECT_EQ(broker("b").counters().sessions_parked.value(), 0u);
  EXPECT_EQ(usage->connections + usage->subscriptions, 0u);
  EXPECT_EQ(node("a").interest.size() + node("b").interest.size(), 0u);
  EXPECT_EQ(Counted(MoveResult::kNotClaimed), 1u);
}

TEST_F(SessionMove, AUserAtItsLimitGetsNoStandby) {
  SetUsers("b", {.connections = 1});
  users_["b"].usage().Of("ann")->connections = 1;
  Leave();
  EXPECT_EQ(Counted(MoveResult::kLimit), 1u);
}

TEST_F(SessionMove, ANodeThatIsShortOfMemoryOpensNoStandby) {
  const auto ballast = core::Record::Encode(test::Message("t", std::string(1 << 20, 'x')),
                                            {.budget = &node("b").memory});
  town_.Settle();
  Leave();
  EXPECT_EQ(Counted(MoveResult::kLimit), 1u);
}

TEST_F(SessionMove, APeerCountsASessionThatHasNowhereToGo) {
  town_.nodes.at("b")->mesh->SetService({});
  town_.Run(milliseconds(100));
  Leave();
  EXPECT_EQ(Counted(MoveResult::kNoTarget), 1u);
  EXPECT_EQ(node("a").moves.outgoing, 0u);
}

TEST_F(SessionMove, AMoveWithSeveralLateSubscriptionsCountsOnce) {
  constexpr FilterView kSport{FilterKind::kLiteral, "sport"};
  old_.session->Subscribe(2, kSport, core::OverflowPolicy::kDropOldest);
  town_.Settle();
  old_.sink.Take();
  Leave();
  core::SessionOptions options = Own("second", "first");
  options.last_frames = 2;
  Client next;
  Open("b", next, std::move(options));
  town_.Run(std::chrono::seconds(2));
  next.session->Subscribe(1, kNews, core::OverflowPolicy::kDropOldest);
  next.session->Subscribe(2, kSport, core::OverflowPolicy::kDropOldest);
  town_.Settle();
  EXPECT_EQ(Counted(MoveResult::kLateSubscription), 1u);
}

TEST_F(SessionMove, ASilentPeerDelaysGoAwayByASecond) {
  town_.Cut("b", "a");
  broker("a").GoAway(ErrorCode::kNodeDrained, std::chrono::seconds(2));
  town_.Run(milliseconds(1200));
  EXPECT_THAT(old_.sink.Take(), ElementsAre("go_away NODE_DRAINED 0"));
  town_.Mend("b", "a");
  town_.Run(milliseconds(200));
  EXPECT_EQ(node("b").moves.standbys + node("a").moves.outgoing, 0u);
  EXPECT_EQ(Counted(MoveResult::kNodeUnreachable), 1u);
}

}  // namespace
}  // namespace belfry::cluster
