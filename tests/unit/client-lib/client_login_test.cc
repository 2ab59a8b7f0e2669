// SPDX-License-Identifier: Apache-2.0
//
// How a client logs in: which credentials it presents for each connection, how it renews a token,
// and what it does when the broker refuses them.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/client-lib/client_harness.h"
#include "tests/unit/client-lib/held_executor.h"
#include "tests/unit/client-lib/subscription_log.h"

namespace belfry::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

const Error kNobody{Error::kUnauthenticated, "nobody knows you", false, 0};

v1::ServerFrame WelcomeFor(Duration login) {
  v1::ServerFrame frame = ClientHarness::WelcomeFrame();
  frame.mutable_welcome()->set_login_ends_ms(
      static_cast<uint64_t>(std::chrono::duration_cast<milliseconds>(login).count()));
  return frame;
}

// The login supplies the tokens "1", "2", … in this order.
class LoginTest : public testing::Test {
 protected:
  explicit LoginTest() : client_(OptionsOf(), [this] { return Next(); }) {}

  ClientOptions OptionsOf() {
    ClientOptions options;
    options.on_notice = [this](const Error& notice) { notices_.push_back(notice); };
    return options;
  }
  Credentials Next() {
    if (problem_) return {.error = problem_};
    return {.token = std::to_string(++tokens_)};
  }
  // Returns true if the client sends a token within `time`. Keeps the connection alive meanwhile.
  bool RenewsWithin(Duration time) {
    const size_t before = client_.transport().written().size();
    const auto renewed = [&] {
      return client_.transport().written().size() > before && client_.transport().last().has_auth();
    };
    for (Duration waited{0}; waited < time && !renewed(); waited += seconds(1)) {
      client_.transport().FinishWrites();
      client_.transport().Say(Heartbeat(Duration(0)));
      client_.Advance(seconds(1));
    }
    return renewed();
  }
  static v1::ServerFrame Heartbeat(Duration login) {
    v1::ServerFrame frame;
    frame.mutable_heartbeat()->set_login_ends_ms(
        static_cast<uint64_t>(std::chrono::duration_cast<milliseconds>(login).count()));
    return frame;
  }

  int tokens_ = 0;
  Error problem_;
  std::vector<Error> notices_;
  ClientHarness client_;
};

TEST_F(LoginTest, EachAttemptSendsFreshCredentials) {
  client_.Connect();
  client_.Reconnect();
  EXPECT_EQ(client_.connector->authorizations, (std::vector<std::string>{"Bearer 1", "Bearer 2"}));
}

TEST_F(LoginTest, DoesNotConnectWithoutCredentialsAndReportsWhy) {
  problem_ = Error{Error::kTimeout, "the login server is away", true, 0};
  client_.core->Step();
  EXPECT_EQ(client_.attempts(), 0u);
  ASSERT_EQ(client_.changes.size(), 1u);
  EXPECT_EQ(client_.changes[0].state, State::kConnecting);
  EXPECT_EQ(client_.changes[0].reason.text, problem_.text);
  problem_ = Error();
  client_.AwaitAttempt();
  client_.Welcome();
  EXPECT_EQ(client_.core->state(), State::kConnected);
}

TEST_F(LoginTest, ATokenIsRenewedBeforeItExpires) {
  client_.core->Step();
  client_.Welcome(WelcomeFor(minutes(60)));
  EXPECT_FALSE(RenewsWithin(minutes(44)));
  ASSERT_TRUE(RenewsWithin(minutes(2)));
  EXPECT_EQ(client_.transport().last().auth().token(), "2");
  client_.transport().FinishWrites();
  client_.transport().Say(Heartbeat(minutes(60)));
  EXPECT_FALSE(RenewsWithin(minutes(44)));
  EXPECT_TRUE(RenewsWithin(minutes(2)));
  EXPECT_EQ(client_.core->stats().connects, 1u);
}

TEST_F(LoginTest, AFailedRenewalIsReportedAndRetriedUntilExpiry) {
  client_.core->Step();
  client_.Welcome(WelcomeFor(minutes(60)));
  problem_ = Error{Error::kTimeout, "the login server is away", true, 0};
  EXPECT_FALSE(RenewsWithin(minutes(50)));
  ASSERT_EQ(notices_.size(), 1u);
  EXPECT_NE(notices_[0].text.find(problem_.text), std::string::npos);
  problem_ = Error();
  EXPECT_TRUE(RenewsWithin(minutes(8)));
  // The renewal gets no answer and the token expires soon, so the client retries more often, but
  // with pauses.
  client_.transport().FinishWrites();
  int renewals = 0;
  for (int second = 0; second < 600; ++second) {
    client_.transport().Say(Heartbeat(Duration(0)));
    client_.Advance(seconds(1));
    renewals += client_.transport().last().has_auth() ? 1 : 0;
    client_.transport().FinishWrites();
  }
  EXPECT_GT(renewals, 1);
  EXPECT_LT(renewals, 20);
}

TEST_F(LoginTest, ALoginWithoutExpiryIsNotRenewed) {
  client_.Connect();
  EXPECT_FALSE(RenewsWithin(std::chrono::hours(3)));
  EXPECT_EQ(tokens_, 1);
}

TEST_F(LoginTest, AnExpiredTokenIsReplacedAtOnce) {
  client_.core->Step();
  client_.Welcome(WelcomeFor(minutes(1)));
  client_.Advance(seconds(10));
  client_.transport().End(Error{Error::kLoginEnded, "ended", true, 0});
  client_.Advance(milliseconds(50));
  ASSERT_EQ(client_.attempts(), 2u);
  EXPECT_EQ(client_.connector->authorizations.back(), "Bearer 2");
}

TEST_F(LoginTest, ARefusedLoginIsReportedAndRetriedSlowly) {
  client_.core->Step();
  for (int i = 0; i < 20; ++i) {
    client_.transport().End(kNobody);
    EXPECT_EQ(client_.changes.back().reason.code, Error::kUnauthenticated);
    EXPECT_EQ(client_.changes.back().reason.text, kNobody.text);
    const size_t before = client_.attempts();
    client_.Advance(milliseconds(2'499));
    ASSERT_EQ(client_.attempts(), before);
    client_.Advance(milliseconds(2'501));
    ASSERT_EQ(client_.attempts(), before + 1);
  }
  client_.Welcome();
  EXPECT_EQ(client_.core->state(), State::kConnected);
}

TEST_F(LoginTest, APublishThatTimesOutReportsTheRefusedLogin) {
  client_.core->Step();
  client_.transport().End(kNobody);
  PublishOptions options;
  options.timeout = seconds(1);
  auto outcome = client_.Publish("t", "x", options);
  client_.Advance(seconds(1));
  EXPECT_EQ(outcome.get().error.code, Error::kUnauthenticated);
  client_.AwaitAttempt();
  client_.Break();
  outcome = client_.Publish("t", "x", options);
  client_.Advance(seconds(1));
  EXPECT_EQ(outcome.get().error.code, Error::kTimeout) << "of a broker that is gone";
}

// A Login may be slow: it neither uses up the connect timeout nor delays Close.
TEST(ClientLogin, WaitsForCredentialsAsLongAsTheyTake) {
  const HeldTasks tasks;
  ClientHarness client;
  client.core->UseLogin(PasswordLogin("a", "b"), tasks.executor);
  client.core->Step();
  client.Advance(minutes(10));
  EXPECT_EQ(client.attempts(), 0u);
  EXPECT_TRUE(client.changes.empty());
  tasks->RunAll();
  ASSERT_EQ(client.attempts(), 1u);
  client.transport().FinishWrites();
  client.Advance(milliseconds(4'999));
  EXPECT_FALSE(client.transport().cancelled());
  client.Advance(milliseconds(1));
  EXPECT_TRUE(client.transport().cancelled());
}

TEST(ClientLogin, ClosesWhileItWaitsForCredentials) {
  const HeldTasks tasks;
  ClientHarness client;
  client.core->UseLogin(PasswordLogin("a", "b"), tasks.executor);
  client.core->Step();
  client.core->Close();
  EXPECT_EQ(client.core->state(), State::kClosed);
  EXPECT_TRUE(client.core->Step().has_value()) << "not over yet";
  tasks->RunAll();
  EXPECT_FALSE(client.transport().open()) << "nothing is begun any more";
  EXPECT_FALSE(client.core->Step().has_value());
}

// The broker withdraws a subscription when its user loses the permission.
TEST(ClientLogin, AConfirmedSubscriptionEndsWhenTheBrokerWithdrawsIt) {
  ClientHarness client;
  client.Connect();
  Log log;
  const Subscription made = client.core->Subscribe(Literal("t"), log.handler(), log.options());
  client.ConfirmLast();
  const uint32_t id = client.transport().written().back().subscribe().subscriptions(0).id();
  client.Deliver("t", "1");
  v1::ServerFrame withdrawn;
  v1::SubscribeResult* result = withdrawn.mutable_subscribed()->add_results();
  result->set_id(id);
  result->set_verdict(v1::VERDICT_REFUSED);
  result->mutable_error()->set_code(Error::kPermissionDenied);
  client.transport().Say(withdrawn);
  client.Deliver("t", "2");
  EXPECT_EQ(log.lines, (Lines{"confirmed", "t=1", "refused 34"}));
  EXPECT_EQ(made.error().code, Error::kPermissionDenied);
  EXPECT_FALSE(made.confirmed());
  EXPECT_EQ(client.core->stats().broker_subscriptions, 0u);
  // The client does not subscribe again after a reconnect.
  client.Reconnect();
  EXPECT_FALSE(client.transport().last().has_subscribe());
}

}  // namespace
}  // namespace belfry::client
