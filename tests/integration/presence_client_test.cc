// SPDX-License-Identifier: Apache-2.0
//
// Members, leases and requests of the client library, with a real broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <stdexcept>

#include "belfry/belfry.h"
#include "tests/support/presence_log.h"
#include "tests/support/tcp_proxy.h"

namespace belfry::test {
namespace {

using testing::ElementsAre;
using testing::UnorderedElementsAre;

// Far more than anything here takes.
constexpr std::chrono::seconds kPresencePatience{60};
const HoldOptions kBrief = {.leave_after = std::chrono::seconds(1)};
const HoldOptions kLong = {.leave_after = std::chrono::hours(1)};

class Presence : public testing::Test {
 protected:
  void Start(const std::string& users = "") {
    std::ofstream(folder_.Path("belfry.toml"))
        << users << "[node]\ndata_dir = \"" << folder_.Path("data") << "\"\n"
        << "[[topics]]\nmatch = \"rooms.>\"\nreplay = \"disk\"\nkeys = 100000\n"
        << "[[topics]]\nmatch = \"memory\"\nreplay = \"memory\"\nkeys = 10\n"
        << "[[topics]]\nmatch = \"log\"\nreplay = \"memory\"\n";
    broker_.emplace(std::vector<std::string>{"--config", folder_.Path("belfry.toml")});
  }
  void SetUp() override { Start(); }
  std::unique_ptr<Client> NewClient(const std::string& address = "", Login login = {}) {
    ClientOptions options;
    options.endpoints = {address.empty() ? broker_->address() : address};
    options.reconnect_backoff_max = std::chrono::milliseconds(100);
    return Client::Create(std::move(options), std::move(login));
  }
  static Hold Joined(Client& client, const std::string& topic, const std::string& member,
                     const std::string& data = "", const HoldOptions& options = kLong) {
    Hold hold = client.Join(topic, member, data, options);
    EXPECT_TRUE(hold.WaitUntilHeld(kPresencePatience)) << hold.error().text;
    return hold;
  }
  static uint32_t RefusalOf(const Hold& hold) {
    EXPECT_FALSE(hold.WaitUntilHeld(kPresencePatience));
    return hold.error().code;
  }
  static std::vector<std::string> PayloadsOf(const Replies& replies) {
    std::vector<std::string> payloads;
    for (const Message& reply : replies.messages) payloads.emplace_back(reply.payload());
    return payloads;
  }
  static Subscription Serving(Client& client, const std::string& topic, const std::string& reply) {
    Subscription serving = client.Serve(Literal(topic), [reply](const Message& request) {
      if (request.payload() == "fail") throw std::runtime_error("no such thing");
      return reply;
    });
    EXPECT_TRUE(serving.WaitUntilConfirmed(kPresencePatience));
    return serving;
  }

  const TempFolder folder_;
  std::optional<BelfrydProcess> broker_;
};

TEST_F(Presence, WatchersSeeTheFirstInAndTheLastOut) {
  const auto one = NewClient();
  const auto two = NewClient();
  PresenceLog room(*two, "rooms.1");
  ASSERT_TRUE(room.mirror().WaitUntilComplete(kPresencePatience));
  Hold tab = Joined(*one, "rooms.1", "ann", "x");
  Hold other_tab = Joined(*one, "rooms.1", "ann", "x");
  Hold other_server = Joined(*two, "rooms.1", "ann", "x");
  EXPECT_EQ(one->Count("rooms.1"), 1u);
  EXPECT_EQ(one->Count("rooms.2"), 0u);
  tab.Release();
  other_server.Release();
  other_tab.Update("y");
  EXPECT_THAT(room.Take(2), ElementsAre("joined ann", "updated ann"));
  other_tab.Release();
  EXPECT_THAT(room.Take(1), ElementsAre("left ann"));
}

TEST_F(Presence, AHolderReceivesOnlyTheChangesOfItsOwnMembers) {
  const auto client = NewClient();
  const auto other = NewClient();
  const Hold ann = Joined(*client, "rooms.1", "ann");
  const Hold bob = Joined(*client, "rooms.1", "bob");
  Joined(*client, "rooms.1", "0").Release();
  ASSERT_TRUE(WaitFor([&] { return other->Count("rooms.1") == 2u; }));
  std::vector<Hold> others;
  for (int i = 0; i < 100; ++i) others.push_back(Joined(*other, "rooms.1", std::to_string(i)));
  ASSERT_TRUE(other->Remove("rooms.1", "bob").get().ok());
  EXPECT_TRUE(WaitFor([&] { return other->Count("rooms.1") == 102u; }));
  EXPECT_LT(client->stats().messages_received, 10u);
}

TEST_F(Presence, AHolderWithMoreMembersThanItMaySelectFollowsTheWholeRoom) {
  Start("[limits]\nsubscriptions = 10\n");
  const auto client = NewClient();
  std::vector<Hold> members;
  for (int i = 0; i < 30; ++i) members.push_back(Joined(*client, "rooms.1", std::to_string(i)));
  ASSERT_TRUE(client->Remove("rooms.1", "29").get().ok());
  EXPECT_TRUE(WaitFor([&] { return client->Count("rooms.1") == 30u; }));
}

TEST_F(Presence, AClientThatIsCutOffLosesItsMembersAndJoinsThemAgain) {
  TcpProxy proxy(broker_->grpc_port());
  const auto client = NewClient(proxy.address());
  // So many that the session stays counted as a subscriber while it is parked.
  std::vector<Subscription> many;
  for (int i = 0; i < 8000; ++i)
    many.push_back(client->Subscribe(Literal("t" + std::to_string(i)), {}));
  const auto watcher = NewClient();
  PresenceLog room(*watcher, "rooms.1");
  const Hold ann = Joined(*client, "rooms.1", "ann", "", kBrief);
  const Hold bob = Joined(*client, "rooms.1", "bob");
  EXPECT_THAT(room.Take(2), ElementsAre("joined ann", "joined bob"));
  proxy.Refuse(true);
  proxy.Reset();
  EXPECT_THAT(room.Take(1), ElementsAre("gone ann"));
  proxy.Refuse(false);
  EXPECT_THAT(room.Take(1), ElementsAre("joined ann"));
}

TEST_F(Presence, AGapDoesNotBringBackTheDataOfAnEarlierJoin) {
  Start(
      "[session]\ngrace = \"0s\"\n"
      "[[topics]]\nmatch = \"short\"\nreplay = \"memory\"\nkeys = 10\nretain_messages = 5\n");
  TcpProxy proxy(broker_->grpc_port());
  const auto client = NewClient(proxy.address());
  const auto other = NewClient();
  Hold first = Joined(*client, "short", "ann", "old");
  proxy.Refuse(true);
  proxy.Reset();
  const Hold second = Joined(*other, "short", "ann", "new");
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(other->Put("short", "x", "x").get().ok());
  proxy.Refuse(false);
  ASSERT_TRUE(WaitFor([&] { return other->Get("short", "ann")->position()->offset > 300; }));
  EXPECT_EQ(other->Get("short", "ann")->payload(), "new");
  first.Update("newer");
  EXPECT_TRUE(WaitFor([&] { return other->Get("short", "ann")->payload() == "newer"; }));
}

TEST_F(Presence, MembersReturnWhenTheirLogIsLostOrTheirKeyRemoved) {
  const auto client = NewClient();
  const Hold ann = Joined(*client, "memory", "ann");
  const Hold bob = Joined(*client, "rooms.1", "bob");
  broker_->Kill();
  broker_->Start();
  EXPECT_TRUE(WaitFor([&] { return client->Count("memory") == 1u; }));
  ASSERT_TRUE(client->Remove("rooms.1", "bob").get().ok());
  EXPECT_TRUE(WaitFor([&] { return client->Count("rooms.1") == 1u; }));
  const ProgramResult deleted =
      RunProgram({"belfry", "--server", broker_->address(), "topic", "delete", "rooms.1", "--yes"});
  ASSERT_EQ(deleted.exit_status, 0) << deleted.err;
  // The first message of the next log shows the loss.
  const Hold cy = Joined(*client, "rooms.1", "cy");
  EXPECT_TRUE(WaitFor([&] { return client->Count("rooms.1") == 2u; }));
}

TEST_F(Presence, ARestartedBrokerRemovesTheMembersOfClientsThatDoNotReturn) {
  auto dead = NewClient();
  const Hold ann = Joined(*dead, "rooms.1", "ann", "", kBrief);
  broker_->Kill();
  dead.reset();
  broker_->Start();
  const auto client = NewClient();
  EXPECT_TRUE(WaitFor([&] { return client->Count("rooms.1") == 0u; }));
}

TEST_F(Presence, ADrainHandsMembersOverAndReleasesLeases) {
  const auto old_server = NewClient();
  const auto new_server = NewClient();
  PresenceLog room(*new_server, "rooms.1");
  const Hold ann = Joined(*old_server, "rooms.1", "ann");
  const Hold lease = old_server->Acquire("rooms.docs", "42", {}, {}, kLong);
  ASSERT_TRUE(lease.WaitUntilHeld(kPresencePatience));
  const Hold next = new_server->Acquire("rooms.docs", "42", {}, {}, kLong);
  EXPECT_TRUE(old_server->Drain(kPresencePatience, HandOver::kYes));
  EXPECT_TRUE(next.WaitUntilHeld(kPresencePatience));
  const Hold ann_again = Joined(*new_server, "rooms.1", "ann");

  const auto third = NewClient();
  const Hold bob = Joined(*third, "rooms.1", "bob");
  EXPECT_TRUE(third->Drain(kPresencePatience));
  EXPECT_THAT(room.Take(3), ElementsAre("joined ann", "joined bob", "left bob"));
  EXPECT_EQ(bob.error().code, Error::kClientClosed);
}

TEST_F(Presence, TheNextOwnerFindsThePositionsOfOneThatDrains) {
  std::filesystem::create_directory(folder_.Path("positions"));
  const auto store = std::make_shared<FilePositionStore>(folder_.Path("positions"));
  ClientOptions options;
  options.endpoints = {broker_->address()};
  options.position_store = store;
  options.position_save_interval = std::chrono::hours(1);
  const auto old_server = Client::Create(std::move(options));
  const Hold lease = old_server->Acquire("rooms.jobs", "log", {}, {}, kLong);
  ASSERT_TRUE(lease.WaitUntilHeld(kPresencePatience));
  std::promise<void> handling;
  std::promise<void> may_finish;
  SubscribeOptions named;
  named.name = "job";
  named.start = belfry::Start::Earliest();
  const Subscription job = old_server->Subscribe(
      Literal("log"),
      [&](const Message&) {
        handling.set_value();
        may_finish.get_future().wait();
      },
      std::move(named));
  const auto new_server = NewClient();
  std::promise<std::optional<Positions>> found;
  const Hold next = new_server->Acquire(
      "rooms.jobs", "log",
      [&](uint64_t) {
        std::optional<Positions> positions;
        EXPECT_FALSE(store->Load("job", &positions));
        found.set_value(positions);
      },
      {}, kLong);
  ASSERT_TRUE(new_server->Publish("log", "work").get().ok());
  handling.get_future().wait();

  auto drained =
      std::async(std::launch::async, [&] { return old_server->Drain(kPresencePatience); });
  // Time for a release, if the drain did not wait for the handler.
  for (int i = 0; i < 20; ++i) Joined(*new_server, "rooms.1", std::to_string(i));
  may_finish.set_value();
  EXPECT_TRUE(drained.get());
  const std::optional<Positions> positions = found.get_future().get();
  ASSERT_TRUE(positions.has_value());
  EXPECT_EQ(positions->topics.at("log").offset, 1u);
}

TEST_F(Presence, ALeaseGoesToTheNextAndItsLoserLearnsOfIt) {
  TcpProxy proxy(broker_->grpc_port());
  const auto one = NewClient(proxy.address());
  const auto two = NewClient();
  std::promise<Error> lost;
  const Hold first = one->Acquire(
      "rooms.docs", "42", {}, [&](const Error& why) { lost.set_value(why); }, kBrief);
  ASSERT_TRUE(first.WaitUntilHeld(kPresencePatience));
  const uint64_t first_number = *first.fencing_token();
  std::promise<uint64_t> held;
  Hold second = two->Acquire(
      "rooms.docs", "42", [&](uint64_t n) { held.set_value(n); }, {}, kLong);
  Hold in_line = two->Acquire("rooms.docs", "42", {}, {}, kLong);
  proxy.Refuse(true);
  proxy.Reset();
  EXPECT_EQ(lost.get_future().get().code, Error::kLeaseLost);
  const uint64_t second_number = held.get_future().get();
  EXPECT_GT(second_number, first_number);
  EXPECT_FALSE(first.fencing_token() || in_line.fencing_token());
  second.Release();
  ASSERT_TRUE(in_line.WaitUntilHeld(kPresencePatience));
  const uint64_t third_number = *in_line.fencing_token();
  EXPECT_GT(third_number, second_number);
  proxy.Refuse(false);
  in_line.Release();
  ASSERT_TRUE(first.WaitUntilHeld(kPresencePatience));
  EXPECT_GT(first.fencing_token(), third_number);
}

TEST_F(Presence, WhatCannotBeHeldIsRefused) {
  const auto client = NewClient();
  EXPECT_EQ(RefusalOf(client->Join("live", "ann")), Error::kNoKeys);
  EXPECT_EQ(RefusalOf(client->Join("log", "ann")), Error::kNoKeys);
  EXPECT_EQ(RefusalOf(client->Join("", "ann")), Error::kBadTopic);
  EXPECT_EQ(RefusalOf(client->Join("memory", "ann", std::string(20'000, 'x'))),
            Error::kPayloadTooLarge);
  EXPECT_EQ(RefusalOf(client->Join("memory", "ann", "", {.leave_after = {}})),
            Error::kInvalidOption);
  for (const char* hold : {"10s", "10s rooms.1", "1ms $ha.", "2h $ha.", "10s $ma."}) {
    PublishOptions options;
    options.headers = {{"belfry-hold", hold}};
    EXPECT_EQ(client->Publish("memory", "x", options).get().error.code, Error::kBadHeader) << hold;
  }
  client->Close();
  EXPECT_EQ(RefusalOf(client->Join("memory", "ann")), Error::kClientClosed);
}

TEST_F(Presence, ARequestEndsWithItsRepliesOrAtOnceWithoutSubscribers) {
  const auto asker = NewClient();
  const auto one = NewClient();
  const auto two = NewClient();
  const RequestOptions all = {.timeout = std::chrono::hours(1), .replies = 0};
  EXPECT_EQ(asker->Request("q", "", all).get().error.text, "no responders for q");
  const Subscription first = Serving(*one, "q", "1");
  const Subscription second = Serving(*two, "q", "2");
  EXPECT_EQ(asker->Request("q", "", {.timeout = kPresencePatience}).get().messages.size(), 1u);
  EXPECT_THAT(PayloadsOf(asker->Request("q", "", all).get()), UnorderedElementsAre("1", "2"));
  const Error failed = asker->Request("q", "fail", all).get().error;
  EXPECT_EQ(failed.code, Error::kRequestFailed);
  EXPECT_EQ(failed.text, "no such thing");
  EXPECT_EQ(asker->Request("$m0.", "").get().error.code, Error::kBadTopic);
}

TEST_F(Presence, AReplyThatIsTooLargeFailsTheRequest) {
  const auto client = NewClient();
  const Subscription serving = Serving(*client, "q", std::string(4 << 20, 'x'));
  const Error error = client->Request("q", "", {.timeout = kPresencePatience}).get().error;
  EXPECT_EQ(error.code, Error::kRequestFailed);
  EXPECT_THAT(error.text, testing::HasSubstr("cannot send a reply"));
}

TEST_F(Presence, AHandlerMayWaitForAMirrorAndForAMemberThatServesRequests) {
  const auto client = NewClient();
  std::promise<bool> waited;
  Subscription subscription = client->Subscribe(Literal("go"), [&](const Message&) {
    Mirror mirror = client->Mirror(Literal("rooms.1"));
    const Hold hold =
        client->Join("rooms.1", "ann", "", {.on_request = [](const Message&) { return "hi"; }});
    waited.set_value(mirror.WaitUntilComplete(kPresencePatience) &&
                     hold.WaitUntilHeld(kPresencePatience));
  });
  ASSERT_TRUE(subscription.WaitUntilConfirmed(kPresencePatience));
  client->Publish("go", "", {}, nullptr);
  EXPECT_TRUE(waited.get_future().get());
}

TEST_F(Presence, AHandlerThatDrainWaitsForCanStillAskAndPublish) {
  const auto server = NewClient();
  const Subscription serving = Serving(*server, "q", "answer");
  const auto client = NewClient();
  std::promise<void> has_begun;
  std::promise<bool> has_worked;
  Subscription subscription;
  subscription = client->Subscribe(Literal("go"), [&](const Message&) {
    has_begun.set_value();
    EXPECT_TRUE(WaitFor([&] { return !subscription.confirmed(); }));
    has_worked.set_value(
        client->Request("q", "", {.timeout = kPresencePatience}).get().error.ok() &&
        client->PublishAndWait("log", "output").ok());
  });
  ASSERT_TRUE(subscription.WaitUntilConfirmed(kPresencePatience));
  server->Publish("go", "", {}, nullptr);
  has_begun.get_future().wait();
  EXPECT_TRUE(client->Drain(kPresencePatience));
  EXPECT_TRUE(has_worked.get_future().get());
}

TEST_F(Presence, DrainWaitsForAHandlerThatHasUnsubscribedAndTakesNoNewSubscription) {
  const auto client = NewClient();
  const Subscription other = client->Subscribe(Literal("other"), {});
  std::promise<void> has_left;
  std::promise<bool> has_worked;
  Subscription subscription;
  subscription = client->Subscribe(Literal("go"), [&](const Message&) {
    subscription.Unsubscribe();
    has_left.set_value();
    EXPECT_TRUE(WaitFor([&] { return !other.confirmed(); }));
    EXPECT_EQ(client->Subscribe(Literal("late"), {}).error().code, Error::kClientClosed);
    has_worked.set_value(client->PublishAndWait("log", "output").ok());
  });
  ASSERT_TRUE(subscription.WaitUntilConfirmed(kPresencePatience));
  client->Publish("go", "", {}, nullptr);
  has_left.get_future().wait();
  EXPECT_TRUE(client->Drain(kPresencePatience));
  EXPECT_TRUE(has_worked.get_future().get());
}

// Returns the position of a subscription whose second handler calls `use` after Close.
uint64_t PositionAfterClose(const std::unique_ptr<Client>& client,
                            const std::function<void(Client&)>& use) {
  std::promise<void> has_begun;
  SubscribeOptions options;
  options.start = belfry::Start::Earliest();
  Subscription relay = client->Subscribe(
      Literal("log"),
      [&](const Message& message) {
        if (message.payload() != "second") return;
        has_begun.set_value();
        EXPECT_TRUE(WaitFor([&] { return client->state() == State::kClosed; }));
        use(*client);
      },
      options);
  has_begun.get_future().wait();
  client->Close();
  relay.Unsubscribe();
  return relay.positions().topics.at("log").offset;
}

TEST_F(Presence, AMessageWhoseHandlerFoundTheClientClosedIsNotHandled) {
  for (const char* const input : {"first", "second"}) {
    ASSERT_TRUE(NewClient()->PublishAndWait("log", input).ok());
  }
  EXPECT_EQ(PositionAfterClose(NewClient(), [](Client&) {}), 2U);
  EXPECT_EQ(PositionAfterClose(NewClient(), [](Client& it) { it.PublishAndWait("out", ""); }), 1U);
  EXPECT_EQ(PositionAfterClose(NewClient(), [](Client& it) { it.Request("q", "").get(); }), 1U);
  EXPECT_EQ(PositionAfterClose(NewClient(), [](Client& it) { it.Get("rooms.1", "k"); }), 1U);
}

TEST_F(Presence, OnHeldDoesNotBeginAfterDrainHasReleasedTheLease) {
  ClientOptions options;
  options.endpoints = {broker_->address()};
  options.executor = MakeThreadPool(1);
  std::promise<void> has_drained;
  options.executor->Post([&] { has_drained.get_future().wait(); });
  std::atomic<int> calls{0};
  auto client = Client::Create(options);
  const Hold lease = client->Acquire(
      "rooms.1", "k", [&](uint64_t) { ++calls; }, [&](const Error&) { ++calls; }, kLong);
  EXPECT_TRUE(lease.WaitUntilHeld(kPresencePatience));
  EXPECT_TRUE(client->Drain(kPresencePatience));
  has_drained.set_value();
  client.reset();
  EXPECT_EQ(calls, 0);
}

TEST_F(Presence, DrainOnTheOnlyThreadOfTheExecutorReleasesALease) {
  ClientOptions options;
  options.endpoints = {broker_->address()};
  options.executor = MakeThreadPool(1);
  const auto client = Client::Create(options);
  const Hold lease = client->Acquire("rooms.1", "k", nullptr, nullptr, kLong);
  ASSERT_TRUE(lease.WaitUntilHeld(kPresencePatience));
  std::promise<bool> drained;
  options.executor->Post([&] {
    client->Publish("log", "bye", {}, [](const PublishResult&) {});
    drained.set_value(client->Flush(kPresencePatience) && client->Drain(kPresencePatience));
  });
  EXPECT_TRUE(drained.get_future().get());
  EXPECT_EQ(NewClient()->Count("rooms.1"), 0U);
}

TEST_F(Presence, ARequestWithoutAReplyEndsByItsTimeoutOrWithItsClient) {
  const auto client = NewClient();
  Subscription silent = client->Subscribe(Literal("q"), {});
  ASSERT_TRUE(silent.WaitUntilConfirmed(kPresencePatience));
  std::promise<Error> late;
  client->Request("q", "", {.timeout = std::chrono::milliseconds(20)},
                  [&](const Replies& replies) { late.set_value(replies.error); });
  EXPECT_EQ(late.get_future().get().code, Error::kTimeout);
  auto open = client->Request("q", "", {.timeout = std::chrono::hours(1)});
  client->Close();
  EXPECT_EQ(open.get().error.code, Error::kClientClosed);
  EXPECT_EQ(client->Request("q", "").get().error.code, Error::kClientClosed);
}

TEST_F(Presence, AHandlerMayWaitForARequestOfItsOwn) {
  const auto front = NewClient();
  const auto back = NewClient();
  const Subscription inner = Serving(*back, "inner", "deep");
  Subscription outer = front->Serve(Literal("outer"), [&](const Message&) {
    return PayloadsOf(front->Request("inner", "", {.timeout = kPresencePatience}).get()).at(0);
  });
  ASSERT_TRUE(outer.WaitUntilConfirmed(kPresencePatience));
  EXPECT_THAT(PayloadsOf(back->Request("outer", "", {.timeout = kPresencePatience}).get()),
              ElementsAre("deep"));
}

TEST_F(Presence, AReplyGoesOnlyToAMailbox) {
  const auto client = NewClient();
  const Subscription serving = Serving(*client, "q", "secret");
  PublishOptions options;
  options.key = "ann";
  options.headers = {{"belfry-reply-to", "memory"}, {"belfry-request-id", "ann"}};
  ASSERT_TRUE(client->Publish("q", "", options).get().ok());
  ASSERT_TRUE(client->Request("q", "", {.timeout = kPresencePatience}).get().ok());
  ASSERT_TRUE(client->Put("memory", "bob", "x").get().ok());
  EXPECT_EQ(client->Count("memory"), 1u);
}

TEST_F(Presence, ARequestReachesTheHolderOfAKey) {
  const auto asker = NewClient();
  const auto one = NewClient();
  const auto two = NewClient();
  const auto answering = [](const std::string& reply) {
    return HoldOptions{.on_request = [reply](const Message&) { return reply; }};
  };
  const auto ask = [&](const std::string& key) {
    return asker->Request("rooms.1", "", {.timeout = kPresencePatience, .replies = 0, .key = key})
        .get();
  };
  const Hold ann = Joined(*one, "rooms.1", "ann", "", answering("1"));
  const Hold second_tab = Joined(*one, "rooms.1", "ann", "", answering("1"));
  const Hold elsewhere = Joined(*two, "rooms.1", "ann", "", answering("2"));
  // Each client replies once.
  for (int i = 0; i < 50; ++i) ASSERT_THAT(PayloadsOf(ask("ann")), UnorderedElementsAre("1", "2"));
  Hold owner = two->Acquire("rooms.1", "\xff doc", {}, {}, answering("2"));
  ASSERT_TRUE(owner.WaitUntilHeld(kPresencePatience));
  const Hold waiter = one->Acquire("rooms.1", "\xff doc", {}, {}, answering("1"));
  EXPECT_THAT(PayloadsOf(ask("\xff doc")), ElementsAre("2"));
  EXPECT_EQ(ask("bob").error.code, Error::kNobodyThere);
  EXPECT_EQ(asker->Request("rooms.1", "no key").get().error.code, Error::kBadHeader);
  owner.Release();
  ASSERT_TRUE(waiter.WaitUntilHeld(kPresencePatience));
  const Replies handed_on = asker->Request("rooms.1", "", {kPresencePatience, 1, "\xff doc"}).get();
  EXPECT_THAT(PayloadsOf(handed_on), ElementsAre("1"));
}

TEST_F(Presence, RightsAreThoseOfTheTopic) {
  broker_.reset();
  Start("[security]\npassword_file = \"" + SourcePath("conf/examples/users.passwords") +
        "\"\n[[users]]\nname = \"chat\"\npublish = [\">\"]\nsubscribe = [\"rooms.>\"]\n"
        "read = [\"rooms.>\"]\n[[users]]\nname = \"shop\"\nsubscribe = [\">\"]\n");
  const auto chat = NewClient("", PasswordLogin("chat", "example"));
  const auto shop = NewClient("", PasswordLogin("shop", "example"));
  const Subscription serving = Serving(*shop, "price", "yes");
  EXPECT_TRUE(chat->Request("price", "", {.timeout = kPresencePatience}).get().ok());
  const Hold ann = Joined(*chat, "rooms.1", "ann");
  EXPECT_EQ(RefusalOf(shop->Join("rooms.1", "bob")), Error::kPermissionDenied);
  EXPECT_EQ(shop->Request("rooms.1", "", {kPresencePatience, 1, "ann"}).get().error.code,
            Error::kPermissionDenied);
}

}  // namespace
}  // namespace belfry::test
