// SPDX-License-Identifier: Apache-2.0
//
// How clients, leases and refused operations end, with a real broker.
#include <gmock/gmock.h>
#include <pthread.h>

#include <atomic>
#include <future>
#include <mutex>

#include "belfry/direct_calls.h"
#include "tests/integration/client_fixture.h"
#include "tests/support/tcp_proxy.h"

namespace belfry::test {
namespace {

using testing::HasSubstr;

// Queues its tasks until RunAll.
class IdleExecutor final : public Executor {
 public:
  void Post(std::function<void()> task) override {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  void RunAll() {
    for (auto tasks = Take(); !tasks.empty(); tasks = Take()) {
      for (auto& task : tasks) std::exchange(task, nullptr)();
    }
  }

 private:
  std::vector<std::function<void()>> Take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(tasks_, {});
  }

  std::mutex mutex_;
  std::vector<std::function<void()>> tasks_;
};

class ClientEnding : public ClientFixture {
 protected:
  static void Receive(Client& client, Subscription& subscription, uint64_t count) {
    ASSERT_TRUE(subscription.WaitUntilConfirmed(kAmple));
    for (uint64_t i = 0; i < count; ++i) client.Publish("scores", "1", {}, nullptr);
    ASSERT_TRUE(WaitFor([&] { return client.stats().messages_delivered == count; }));
  }

  const HoldOptions for_an_hour_ = {.leave_after = std::chrono::hours(1)};
};

TEST_F(ClientEnding, TheDestructorSendsWhatWasAccepted) {
  const auto watcher = Connected();
  std::atomic<int> arrived{0};
  Subscription events = watcher->Subscribe(Literal("events"), [&](const Message&) { ++arrived; });
  ASSERT_TRUE(events.WaitUntilConfirmed(kAmple));
  for (int round = 0; round < 10; ++round) {
    const auto client = Connected();
    for (int i = 0; i < 50; ++i) client->Publish("events", "left", {}, nullptr);
  }
  EXPECT_TRUE(WaitFor([&] { return arrived == 500; })) << arrived;
}

TEST_F(ClientEnding, TheDestructorWaitsForTheFirstConnection) {
  auto client = Client::Create({.endpoints = {"127.0.0.1:" + std::to_string(grpc_port())}});
  auto result = client->Publish("events", "left");
  client.reset();
  EXPECT_TRUE(result.get().ok());
}

TEST_F(ClientEnding, DrainWaitsForReplies) {
  const auto server = Connected();
  const auto client = Connected();
  std::promise<void> asked;
  Subscription serving = server->Serve(Literal("price"), [&](const Message&) {
    asked.set_value();
    // Drain has begun once it refuses subscriptions.
    WaitFor(
        [&] { return !client->Subscribe(Literal("t"), [](auto&) {}).WaitUntilConfirmed(kAmple); });
    for (int i = 0; i < 50; ++i) server->PublishAndWait("t", "time for a close");
    return std::string("7");
  });
  ASSERT_TRUE(serving.WaitUntilConfirmed(kAmple));
  auto reply = client->Request("price", "", {.timeout = kAmple});
  asked.get_future().wait();
  EXPECT_TRUE(client->Drain(kAmple));
  EXPECT_TRUE(reply.get().ok());
}

TEST_F(ClientEnding, ADrainInTheBackgroundOutwaitsABusyExecutor) {
  const auto executor = std::make_shared<IdleExecutor>();
  const auto client = Connected({.executor = executor});
  int handled = 0;
  Subscription scores = client->Subscribe(Literal("scores"), [&](const Message&) { ++handled; });
  Receive(*client, scores, 3);
  std::promise<bool> drained;
  std::future<bool> result = drained.get_future();
  DirectCalls(*client).Drain(kAmple, HandOver::kNo, [&](bool ok) { drained.set_value(ok); });
  // Another client's destructor finds the executor stalled meanwhile.
  Connected({.on_state = [](const StateChange&) {}, .executor = executor}).reset();
  Connected({.on_state = [](const StateChange&) {}, .executor = executor}).reset();
  ASSERT_TRUE(WaitFor([&] {
    executor->RunAll();
    return result.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }));
  EXPECT_TRUE(result.get());
  EXPECT_EQ(handled, 3);
}

TEST_F(ClientEnding, TheDestructorWaitsForADrainInTheBackground) {
  for (int round = 0; round < 20; ++round) {
    std::atomic<bool> is_done{false};
    auto client = Connected();
    DirectCalls(*client).Drain(kAmple, HandOver::kNo, [&](bool) { is_done = true; });
    client.reset();
    ASSERT_TRUE(is_done);
  }
}

TEST_F(ClientEnding, TheDestructorGivesUpOnASilentBrokerAndAnIdleExecutor) {
  TcpProxy proxy(grpc_port());
  const auto executor = std::make_shared<IdleExecutor>();
  const auto calls = std::make_shared<int>(0);
  auto client =
      Connected({.on_state = [calls](const StateChange&) { ++*calls; }, .executor = executor},
                proxy.address());
  proxy.Stall(true);
  auto result = client->Publish("events", "left");
  client.reset();
  EXPECT_EQ(result.get().kind, PublishResult::Kind::kUnknown);
  EXPECT_TRUE(WaitFor([&] { return calls.use_count() == 1; })) << "the tasks keep the client";
  executor->RunAll();
  EXPECT_EQ(*calls, 0);
}

TEST_F(ClientEnding, DrainHandlesTheMessagesThatWereReceived) {
  const auto client = Connected();
  std::atomic<int> handled{0};
  Subscription scores;
  scores = client->Subscribe(Literal("scores"), [&](const Message&) {
    EXPECT_TRUE(WaitFor([&] { return !scores.confirmed(); }));
    ++handled;
  });
  Receive(*client, scores, 200);
  EXPECT_TRUE(client->Drain(kAmple));
  EXPECT_EQ(handled, 200);
}

TEST_F(ClientEnding, DrainReportsWhatAHandlerHasMissedAsAGap) {
  for (const int concurrency : {1, 4}) {
    const auto client = Connected({.handler_threads = concurrency});
    std::promise<void> may_return;
    const std::shared_future<void> returns = may_return.get_future();
    std::atomic<uint64_t> handled{0};
    std::atomic<uint64_t> missed{0};
    Subscription scores =
        client->Subscribe(Literal("scores"),
                          [&](const Message&) {
                            returns.wait();
                            ++handled;
                          },
                          {.on_gap = [&](const Gap& gap) { missed += gap.count.value_or(0); },
                           .concurrency = concurrency});
    Receive(*client, scores, 200);
    EXPECT_FALSE(client->Drain(std::chrono::milliseconds(10)));
    may_return.set_value();
    EXPECT_TRUE(WaitFor([&] { return handled + missed == 200; })) << handled << " " << missed;
    EXPECT_LE(handled, 1U);
    EXPECT_EQ(client->stats().messages_dropped, missed);
  }
}

TEST_F(ClientEnding, DrainReleasesALeaseAfterOnLostHasSavedItsWork) {
  for (const bool at_once : {false, true}) {
    const auto first = Connected();
    const auto second = Connected();
    const std::string key = at_once ? "at-once" : "in-order";
    const auto save = [&](const Error&) {
      // Time for a release, if Drain did not wait.
      for (int i = 0; i < 50; ++i) first->PublishAndWait("scores", "");
      first->Put("rooms.saved", key, "state", {}, nullptr);
    };
    const Hold lease =
        first->Acquire("rooms.owners", key, nullptr, save,
                       {.leave_after = std::chrono::hours(1), .on_lost_at_once = at_once});
    ASSERT_TRUE(lease.WaitUntilHeld(kAmple));
    std::promise<bool> found;
    const Hold next = second->Acquire(
        "rooms.owners", key,
        [&](uint64_t) { found.set_value(second->Get("rooms.saved", key).has_value()); }, nullptr);
    EXPECT_TRUE(first->Drain(kAmple));
    EXPECT_TRUE(found.get_future().get());
  }
}

TEST_F(ClientEnding, DrainLetsALeaseExpireWhoseOnLostCannotRun) {
  const auto executor = std::make_shared<IdleExecutor>();
  const auto client = Connected({.executor = executor});
  bool lost = false;
  const Hold lease = client->Acquire(
      "rooms.owners", "k", nullptr, [&](const Error&) { lost = true; }, for_an_hour_);
  ASSERT_TRUE(lease.WaitUntilHeld(kAmple));
  EXPECT_FALSE(client->Drain(kAmple));
  EXPECT_EQ(Connected()->Count("rooms.owners"), 1U);
  executor->RunAll();
  EXPECT_TRUE(lost);
}

TEST_F(ClientEnding, OnHeldDoesNotRunForALeaseThatIsGone) {
  TcpProxy proxy(grpc_port());
  const auto executor = std::make_shared<IdleExecutor>();
  const auto client = Connected({.executor = executor}, proxy.address());
  std::vector<uint64_t> tokens;
  int losses = 0;
  const Hold lease = client->Acquire(
      "rooms.owners", "k", [&](uint64_t token) { tokens.push_back(token); },
      [&](const Error&) { ++losses; }, {.leave_after = std::chrono::seconds(1)});
  ASSERT_TRUE(lease.WaitUntilHeld(kAmple));
  proxy.Refuse(true);
  proxy.Reset();
  ASSERT_TRUE(WaitFor([&] { return !lease.held(); }));
  executor->RunAll();
  EXPECT_THAT(tokens, testing::IsEmpty());
  proxy.Refuse(false);
  EXPECT_TRUE(WaitFor([&] {
    executor->RunAll();
    return !tokens.empty();
  }));
  EXPECT_EQ(losses, 0);
}

TEST_F(ClientEnding, OnLostAtOnceDoesNotWaitForAHandler) {
  const auto client = Connected();
  std::promise<void> lost;
  std::atomic<int> losses{0};
  const Hold lease = client->Acquire("rooms.owners", "k", nullptr,
                                     [&](const Error&) {
                                       if (++losses == 1) lost.set_value();
                                     },
                                     {.on_lost_at_once = true});
  ASSERT_TRUE(lease.WaitUntilHeld(kAmple));
  std::promise<bool> has_seen_loss;
  client->Publish("scores", "", {}, [&](const PublishResult&) {
    client->Remove("rooms.owners", "k");
    has_seen_loss.set_value(lost.get_future().wait_for(kAmple) == std::future_status::ready);
  });
  EXPECT_TRUE(has_seen_loss.get_future().get());
}

TEST_F(ClientEnding, ARefusalWithoutACallbackIsANotice) {
  std::mutex mutex;
  std::string notices;
  const auto client = Connected({.on_notice = [&](const Error& notice) {
    const std::lock_guard lock(mutex);
    notices += ToString(notice) + "\n";
  }});
  const Hold member = client->Join("live", "ann");
  const Subscription subscription = client->Subscribe(Wildcard("a.>.b"), nullptr);
  const Mirror mirror = client->Presence(Literal("other"), nullptr);
  const Worker worker = client->Work("bad name", "jobs", nullptr);
  client->Put("live", "k", "v", {}, nullptr);
  client->Publish("", "", {}, nullptr);
  EXPECT_TRUE(WaitFor([&] {
    const std::lock_guard lock(mutex);
    return std::ranges::count(notices, '\n') == 6;
  }));
  EXPECT_EQ(client->stats().outcomes_failed, 2U);
  const std::lock_guard lock(mutex);
  for (const char* const part :
       {"NO_KEYS: the member ann of live", "subscription to a.>.b", "subscription to other",
        "group bad name", "BAD_TOPIC: a publish"}) {
    EXPECT_THAT(notices, HasSubstr(part));
  }
}

TEST_F(ClientEnding, ARefusalWithoutOnNoticeIsALineOnStandardError) {
  testing::internal::CaptureStderr();
  {
    const auto client = Connected();
    const Hold member = client->Join("rooms.1", "ann", "", {.leave_after = {}});
    EXPECT_FALSE(member.WaitUntilHeld(kAmple));
  }
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              testing::MatchesRegex("belfry: INVALID_OPTION: the member ann [^\n]*\n"));
}

TEST_F(ClientEnding, AMirrorTellsOfItsBeginningAndEnd) {
  const auto client = Connected();
  std::promise<void> complete;
  std::promise<Error> refused;
  Mirror room =
      client->Mirror(Literal("rooms.1"), nullptr, {.on_complete = [&] { complete.set_value(); }});
  const Mirror none = client->Presence(
      Literal("live"), nullptr, {.on_refused = [&](const Error& why) { refused.set_value(why); }});
  complete.get_future().wait();
  EXPECT_TRUE(refused.get_future().get());
  EXPECT_TRUE(room.WaitUntilComplete(kAmple));
  client->Close();
  EXPECT_FALSE(room.WaitUntilComplete(kAmple));
}

// Not inlined, because AddressSanitizer leaves the locals of a cancelled frame poisoned.
[[gnu::noinline]] void PublishTwice(Client& client) {
  client.PublishAndWait("load", "1");
  client.Publish("load", "2", {}, nullptr);
}

TEST_F(ClientEnding, ACancelledThreadLeavesTheClientWorking) {
  const auto client = Connected();
  for (int round = 0; round < 5; ++round) {
    const auto publish = [](void* given) -> void* {
      pthread_cancel(pthread_self());
      PublishTwice(*static_cast<Client*>(given));
      pthread_testcancel();
      return nullptr;
    };
    pthread_t thread{};
    ASSERT_EQ(pthread_create(&thread, nullptr, publish, client.get()), 0);
    void* end = nullptr;
    pthread_join(thread, &end);
    EXPECT_NE(end, nullptr);
    EXPECT_TRUE(client->Publish("load", "3").get().ok());
  }
}

TEST_F(ClientEnding, ReadsThatDoNotBlockEndWithTheirResultOrTheirClient) {
  TcpProxy proxy(grpc_port());
  auto client = Connected({}, proxy.address());
  constexpr int kKeys = 100;
  for (int i = 0; i < kKeys; ++i) client->Put("rooms.1", std::to_string(i), std::to_string(i));
  ASSERT_TRUE(client->Flush(kAmple));
  std::vector<std::future<GetResult>> gets(kKeys);
  for (int i = 0; i < kKeys; ++i) gets[i] = client->GetAsync("rooms.1", std::to_string(i), kAmple);
  for (int i = 0; i < kKeys; ++i) {
    const GetResult got = gets[i].get();
    EXPECT_EQ(got.value ? got.value->payload() : got.error.text, std::to_string(i));
  }
  EXPECT_LT(proxy.accepted(), 40U) << "reads share a few connections";
  EXPECT_EQ(client->CountAsync("rooms.1").get().count, uint64_t{kKeys});
  const History last = client->FetchAsync("rooms.1", {.start = Start::Last(3)}).get();
  ASSERT_EQ(last.messages.size(), 3U);
  const FetchOptions page{.start = Start::LastMatching(5), .before = last.messages[0].position()};
  EXPECT_EQ(client->FetchAsync("rooms.1", page).get().messages.at(4).key(), "96");
  EXPECT_EQ(client->GetAsync("", "k").get().error.code, Error::kBadTopic);

  proxy.Stall(true);
  EXPECT_EQ(client->GetAsync("rooms.1", "0", std::chrono::milliseconds(1)).get().error.code,
            Error::kTimeout);
  std::promise<Error> cancelled;
  client->CountAsync(
      "rooms.1", [&](const CountResult& result) { cancelled.set_value(result.error); }, kAmple)();
  EXPECT_EQ(cancelled.get_future().get().code, Error::kCancelled);
  for (auto& get : gets) get = client->GetAsync("rooms.1", "0", kAmple);
  client.reset();
  for (auto& get : gets) EXPECT_EQ(get.get().error.code, Error::kClientClosed);
}

}  // namespace
}  // namespace belfry::test
