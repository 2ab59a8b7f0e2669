// SPDX-License-Identifier: Apache-2.0
//
// Workers of the client library, with a real broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <atomic>
#include <fstream>
#include <future>
#include <mutex>
#include <set>
#include <stdexcept>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"

namespace belfry::test {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;

// Far more than anything here takes.
constexpr std::chrono::seconds kGroupPatience{60};

// What handlers have got, as "PAYLOAD/TRIES".
class Handled {
 public:
  void Add(const Message& message) {
    const std::lock_guard lock(mutex_);
    all_.push_back(std::string(message.payload()) + "/" + std::to_string(message.attempt()));
  }
  MessageHandler handler() {
    return [this](const Message& message) { Add(message); };
  }
  std::vector<std::string> Await(size_t count) {
    std::vector<std::string> all;
    WaitFor([&] {
      const std::lock_guard lock(mutex_);
      return (all = all_).size() >= count;
    });
    return all;
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> all_;
};

class Groups : public testing::Test {
 protected:
  void SetUp() override {
    std::ofstream(folder_.Path("belfry.toml"))
        << "[node]\ndata_dir = \"" << folder_.Path("data") << "\"\n"
        << "[[topics]]\nmatch = \"orders.>\"\nreplay = \"disk\"\n"
        << "[[topics]]\nmatch = \"short\"\nreplay = \"memory\"\nretain_messages = 2\n";
    broker_ = std::make_unique<BelfrydProcess>(
        std::vector<std::string>{"--config", folder_.Path("belfry.toml")});
    client_ = NewClient();
  }
  std::unique_ptr<Client> NewClient() {
    ClientOptions options;
    options.endpoints = {broker_->address()};
    options.reconnect_backoff_max = milliseconds(100);
    options.handler_threads = 4;
    return Client::Create(std::move(options));
  }
  static Worker Join(Client& client, MessageHandler handler, WorkOptions options = {},
                     const std::string& filter = "orders.>") {
    Worker worker = client.Work("g", filter, std::move(handler), std::move(options));
    EXPECT_TRUE(worker.WaitUntilConfirmed(kGroupPatience)) << worker.error().text;
    return worker;
  }
  void Publish(const std::string& payload, const std::string& topic = "orders.eu",
               const std::string& key = "") {
    PublishOptions options;
    options.key = key;
    options.timeout = kGroupPatience;
    EXPECT_TRUE(client_->Publish(topic, payload, options).get().ok());
  }
  uint32_t RefusalOf(const std::string& group, const std::string& filter, WorkOptions options) {
    std::promise<uint32_t> refused;
    options.on_refused = [&](const Error& error) { refused.set_value(error.code); };
    const Worker worker = client_->Work(group, filter, nullptr, std::move(options));
    return refused.get_future().get();
  }

  const TempFolder folder_;
  std::unique_ptr<BelfrydProcess> broker_;
  Handled handled_;
  std::unique_ptr<Client> client_;
};

// Has no thread, as when the application's only thread is the one that stops the worker.
class BusyExecutor final : public Executor {
 public:
  void Post(std::function<void()> task) override {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  void RunAll() {
    std::unique_lock lock(mutex_);
    while (!tasks_.empty()) {
      auto tasks = std::exchange(tasks_, {});
      lock.unlock();
      for (auto& task : tasks) std::exchange(task, nullptr)();
      lock.lock();
    }
  }
  size_t tasks() {
    const std::lock_guard lock(mutex_);
    return tasks_.size();
  }

 private:
  std::mutex mutex_;
  std::vector<std::function<void()>> tasks_;
};

TEST_F(Groups, AStopDoesNotWaitForCallbacksThatHaveNotBegun) {
  const auto executor = std::make_shared<BusyExecutor>();
  ClientOptions options;
  options.endpoints = {broker_->address()};
  options.executor = executor;
  const auto client = Client::Create(std::move(options));
  bool was_called = false;
  Worker worker = Join(*client, nullptr, {.on_confirmed = [&] { was_called = true; }});
  ASSERT_TRUE(WaitFor([&] { return executor->tasks() > 0; }));
  worker.Stop();
  client->Close();
  executor->RunAll();
  EXPECT_FALSE(was_called);
}

TEST_F(Groups, EachMessageGoesToOneWorker) {
  constexpr size_t kMessages = 5000;
  std::atomic<size_t> of_other{0};
  const auto other = NewClient();
  const Worker one = Join(*client_, handled_.handler(), {.concurrency = 4});
  const Worker two = Join(*other, [&](const Message& message) {
    ++of_other;
    handled_.Add(message);
  });
  for (size_t i = 0; i < kMessages; ++i) {
    client_->Publish("orders." + std::to_string(i % 100), std::to_string(i), {}, nullptr);
  }
  const std::vector<std::string> all = handled_.Await(kMessages);
  EXPECT_EQ(std::set(all.begin(), all.end()).size(), kMessages);
  EXPECT_GT(of_other, 0U);
  EXPECT_LT(of_other, kMessages);
}

TEST_F(Groups, AFailingMessageComesAgainAndEndsAsADeadLetter) {
  const auto fail = [&](const Message& message) {
    handled_.Add(message);
    if (message.payload() == "bad") throw std::runtime_error("no such card");
  };
  const Worker worker =
      Join(*client_, fail,
           {.settings = {.backoff = milliseconds(1), .order_by_key = true, .max_attempts = 3}});
  Publish("bad", "orders.eu", "ann");
  Publish("good", "orders.eu", "ann");
  EXPECT_THAT(handled_.Await(4), ElementsAre("bad/1", "bad/2", "bad/3", "good/1"));
  std::vector<std::string> letter;
  client_->Fetch("belfry.dead.g", {}, [&](const Message& message) {
    letter = {std::string(message.payload()), std::string(message.key())};
    for (const char* name : {"belfry-dead-topic", "belfry-dead-tries", "belfry-dead-reason"}) {
      letter.emplace_back(message.Header(name).value_or(""));
    }
    return true;
  });
  EXPECT_THAT(letter, ElementsAre("bad", "ann", "orders.eu", "3", "no such card"));
}

TEST_F(Groups, TheManualsWordsNameTheSameOptions) {
  const auto fail = [&](const Message& message) {
    handled_.Add(message);
    if (message.payload() == "bad") throw std::runtime_error("no such card");
  };
  const Worker worker =
      Join(*client_, fail,
           {.settings = {.backoff = milliseconds(1), .order_by_key = true, .max_attempts = 2},
            .concurrency = 2});
  Publish("bad", "orders.eu", "ann");
  Publish("good", "orders.eu", "ann");
  EXPECT_THAT(handled_.Await(3), ElementsAre("bad/1", "bad/2", "good/1"));
  for (const WorkOptions& wrong :
       {WorkOptions{.concurrency = 1025}, WorkOptions{.concurrency = 0}}) {
    const Worker refused = client_->Work("g", "orders.>", fail, wrong);
    EXPECT_FALSE(refused.WaitUntilConfirmed(kGroupPatience));
    EXPECT_EQ(refused.error().code, Error::kInvalidOption);
  }
}

TEST_F(Groups, AnotherWorkerGetsTheMessageOfOneThatIsStuckOrGone) {
  for (const bool is_gone : {false, true}) {
    Handled handled;
    std::promise<void> end;
    const auto stuck = NewClient();
    const auto deadline = is_gone ? milliseconds(3'600'000) : milliseconds(1000);
    const auto hang = [&](const Message& message) {
      handled.Add(message);
      end.get_future().wait();
    };
    const Worker first = Join(*stuck, hang, {.settings = {.deadline = deadline}});
    Publish("a");
    handled.Await(1);
    if (is_gone) stuck->Close();
    const Worker second = Join(*client_, handled.handler());
    EXPECT_THAT(handled.Await(2), ElementsAre("a/1", "a/2"));
    end.set_value();
  }
}

TEST_F(Groups, ARunningHandlerIsPastItsDeadlineOnceItsAttemptIsVoid) {
  std::promise<bool> signalled;
  const auto wait = [&](const Message& message) {
    handled_.Add(message);
    signalled.set_value(WaitFor([&] { return message.past_deadline(); }));
  };
  const Worker worker = Join(*client_, wait, {.settings = {.deadline = milliseconds(3'600'000)}});
  Publish("a");
  handled_.Await(1);
  const ProgramResult replay = RunProgram(
      {"belfry", "group", "replay", "g", "--from", "now", "--yes", "--server", broker_->address()});
  EXPECT_EQ(replay.exit_status, 0) << replay.err;
  EXPECT_TRUE(signalled.get_future().get());
}

TEST_F(Groups, AWorkerThatStopsGivesItsMessagesBackWithoutATry) {
  for (const char* payload : {"a", "b", "c"}) Publish(payload);
  std::promise<Worker*> made;
  const auto stop = [&](const Message& message) {
    handled_.Add(message);
    made.get_future().get()->Stop();
  };
  Worker first = client_->Work("g", "orders.>", stop, {.prefetch = 10});
  made.set_value(&first);
  handled_.Await(1);
  first.Stop();
  const Worker second = Join(*client_, handled_.handler());
  EXPECT_THAT(handled_.Await(3), ElementsAre("a/1", "b/1", "c/1"));
}

TEST_F(Groups, TheGroupGoesOnAfterARestartOfTheBroker) {
  Publish("before the group");
  const auto drained = NewClient();
  const Worker first = Join(*drained, handled_.handler(), {.start = Start::Now()});
  Publish("a");
  handled_.Await(1);
  EXPECT_TRUE(drained->Drain(kGroupPatience));
  Publish("b", "orders.us");
  broker_->Signal(SIGTERM);
  ASSERT_EQ(broker_->Wait(), 0);
  broker_->Start();
  const Worker second = Join(*client_, handled_.handler());
  handled_.Await(2);
  Publish("c");
  EXPECT_THAT(handled_.Await(3), ElementsAre("a/1", "b/1", "c/1"));
}

TEST_F(Groups, WhatRetentionRemovesIsAGap) {
  Join(*client_, handled_.handler(), {}, "short").Stop();
  // More than the group reads ahead without a worker.
  constexpr uint64_t kMessages = 200;
  const std::string large(100'000, 'x');
  for (uint64_t i = 0; i < kMessages; ++i) Publish(large, "short");
  ASSERT_TRUE(WaitFor([&] {
    return client_->Fetch("short", {}, [](const Message&) { return true; }).messages < 100;
  }));
  std::atomic<uint64_t> lost{0};
  std::atomic<uint64_t> done{0};
  WorkOptions options;
  options.on_gap = [&](const Gap& gap) { lost += gap.count.value_or(0); };
  const Worker worker = Join(
      *client_, [&](const Message&) { ++done; }, options, "short");
  EXPECT_TRUE(WaitFor([&] { return lost + done == kMessages; })) << lost << " " << done;
  EXPECT_GT(lost, 0U);
}

TEST_F(Groups, AGapThatAStoppedWorkerHasNotHandledGoesToAnother) {
  Join(*client_, handled_.handler(), {}, "short").Stop();
  for (int i = 0; i < 200; ++i) Publish(std::string(100'000, 'x'), "short");
  const auto executor = std::make_shared<BusyExecutor>();
  ClientOptions options;
  options.endpoints = {broker_->address()};
  options.executor = executor;
  const auto client = Client::Create(std::move(options));
  std::atomic<uint64_t> lost{0};
  std::atomic<uint64_t> done{0};
  WorkOptions work;
  work.prefetch = 1000;
  work.on_gap = [&](const Gap& gap) { lost += gap.count.value_or(0); };
  Worker worker = Join(*client, nullptr, work, "short");
  // For on_confirmed and for on_gap.
  ASSERT_TRUE(WaitFor([&] { return executor->tasks() >= 2; }));
  worker.Stop();
  client->Close();
  executor->RunAll();
  EXPECT_EQ(lost, 0U);
  const Worker other = Join(
      *client_, [&](const Message&) { ++done; }, work, "short");
  EXPECT_TRUE(WaitFor([&] { return lost + done == 200; })) << lost << " " << done;
}

TEST_F(Groups, DrainInACallbackAcknowledgesTheFinishedMessages) {
  const auto client = NewClient();
  std::atomic<int> begun{0};
  Subscription draining = client->Subscribe(Literal("other"), {});
  ASSERT_TRUE(draining.WaitUntilConfirmed(kGroupPatience));
  const auto handler = [&](const Message&) {
    ++begun;
    EXPECT_TRUE(WaitFor([&] { return !draining.confirmed(); }));
  };
  const Worker worker = Join(*client, handler, {.concurrency = 3});
  for (const char* const key : {"a", "b", "c"}) Publish(key, "orders.eu", key);
  ASSERT_TRUE(WaitFor([&] { return begun == 3; }));
  std::promise<bool> drained;
  client->Publish("other", "", {},
                  [&](const PublishResult&) { drained.set_value(client->Drain(kGroupPatience)); });
  EXPECT_TRUE(drained.get_future().get());
  Publish("last");
  const Worker next = Join(*client_, handled_.handler());
  EXPECT_THAT(handled_.Await(1), ElementsAre("last/1"));
}

TEST_F(Groups, RequestsAreBalancedAndFindNobodyWithoutWorkers) {
  std::vector<Worker> workers;
  for (const char* name : {"one", "two"}) {
    workers.push_back(client_->ServeInGroup("g", "quote", [name](const Message&) { return name; }));
    ASSERT_TRUE(workers.back().WaitUntilConfirmed(kGroupPatience));
  }
  const RequestOptions all = {.timeout = kGroupPatience, .replies = 0};
  std::set<std::string> repliers;
  for (int i = 0; i < 20; ++i) {
    const Replies replies = client_->Request("quote", "", all).get();
    ASSERT_EQ(replies.messages.size(), 1U) << replies.error.text;
    repliers.emplace(replies.messages.front().payload());
  }
  EXPECT_THAT(repliers, ElementsAre("one", "two"));
  workers.clear();
  EXPECT_TRUE(WaitFor([&] {
    const Replies replies = client_->Request("quote", "", {.timeout = milliseconds(200)}).get();
    return replies.error.code == Error::kNobodyThere;
  }));
}

TEST_F(Groups, WrongWorkersAreRefused) {
  const Worker worker = Join(*client_, handled_.handler());
  EXPECT_EQ(RefusalOf("g", "other.>", {}), Error::kBadGroup);
  EXPECT_EQ(RefusalOf("a b", "orders.>", {}), Error::kBadGroup);
  EXPECT_EQ(RefusalOf("h", "a.>.b", {}), Error::kBadFilter);
  EXPECT_EQ(RefusalOf("h", "orders.>", {.start = Start::Last(1)}), Error::kBadStart);
  EXPECT_EQ(RefusalOf("h", "orders.>", {.concurrency = 0}), Error::kInvalidOption);
  EXPECT_EQ(RefusalOf("h", "orders.>", {.settings = {.deadline = milliseconds(-1)}}),
            Error::kBadGroup);
  const Worker live =
      client_->Work("h", "orders.>", nullptr, {.settings = {.dead_letter = "live"}});
  EXPECT_FALSE(live.WaitUntilConfirmed(kGroupPatience));
  EXPECT_THAT(live.error().text, HasSubstr("belfry topic set live --replay disk"));
}

}  // namespace
}  // namespace belfry::test
