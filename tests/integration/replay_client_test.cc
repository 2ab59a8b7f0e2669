// SPDX-License-Identifier: Apache-2.0
//
// The client library and a real broker that keeps its topics: each message once and in order, with
// a handler that does not keep up, and with brokers that are killed.
#include <gtest/gtest.h>
#include <signal.h>

#include <atomic>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

// What a handler had: offsets, payloads, and what was wrong with them.
class Ledger {
 public:
  void Add(const Message& message) {
    const std::lock_guard lock(mutex_);
    const Position at = message.position().value_or(Position());
    if (!offsets_.empty() && at.offset != offsets_.back() + 1) {
      wrong_ += std::to_string(offsets_.back()) + " then " + std::to_string(at.offset) + "; ";
    }
    offsets_.push_back(at.offset);
    ++payloads_[std::string(message.payload())];
  }
  void AddGap() {
    const std::lock_guard lock(mutex_);
    wrong_ += "a gap; ";
  }
  size_t size() const {
    const std::lock_guard lock(mutex_);
    return offsets_.size();
  }
  std::map<std::string, int> payloads() const {
    const std::lock_guard lock(mutex_);
    return payloads_;
  }
  std::string wrong() const {
    const std::lock_guard lock(mutex_);
    return wrong_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<uint64_t> offsets_;
  std::map<std::string, int> payloads_;
  std::string wrong_;
};

class ReplayClient : public testing::Test {
 protected:
  ReplayClient() {
    std::ofstream(config_folder_.Path("replay.toml"))
        << "[node]\ndata_dir = \"" << config_folder_.Path("data") << "\"\n"
        << "[[topics]]\nmatch = \"orders.>\"\nreplay = \"disk\"\nkeys = 100\n";
    broker_ = std::make_unique<BelfrydProcess>(
        std::vector<std::string>{"--config", config_folder_.Path("replay.toml")});
  }
  std::unique_ptr<Client> NewClient(ClientOptions options = {}) {
    options.endpoints = {broker_->address()};
    options.reconnect_backoff_max = std::chrono::milliseconds(200);
    Error error;
    auto client = Client::Create(std::move(options), &error);
    EXPECT_NE(client, nullptr) << error.text;
    return client;
  }
  Subscription Read(Client& client, Ledger& ledger, size_t queue_messages_max = 0,
                    std::string name = "") {
    SubscribeOptions options;
    options.start = Start::Earliest();
    options.queue_messages_max = queue_messages_max;
    options.name = std::move(name);
    options.on_gap = [&ledger](const Gap&) { ledger.AddGap(); };
    return client.Subscribe(
        Literal("orders.eu"), [&ledger](const Message& message) { ledger.Add(message); }, options);
  }
  void Publish(Client& client, int begin, int end) {
    PublishOptions stored;
    stored.ack = AckLevel::kStored;
    stored.timeout = seconds(30);
    // The last callbacks may run when Flush has returned.
    struct Told {
      std::atomic<int> ok{0};
      std::atomic<int> all{0};
    };
    const auto told = std::make_shared<Told>();
    for (int i = begin; i < end; ++i) {
      client.Publish("orders.eu", std::to_string(i), stored, [told](const PublishResult& outcome) {
        told->ok += outcome.ok() ? 1 : 0;
        ++told->all;
      });
    }
    ASSERT_TRUE(client.Flush(seconds(30)));
    EXPECT_TRUE(WaitFor([&] { return told->all == end - begin; }));
    EXPECT_EQ(told->ok, end - begin);
  }
  std::shared_ptr<PositionStore> NewTopicStore(std::string topic) {
    ClientOptions options;
    options.endpoints = {broker_->address()};
    options.client_id = "ledger";
    return std::make_shared<TopicPositionStore>(std::move(topic), options);
  }
  void ExpectNextClientContinues(const std::function<std::shared_ptr<PositionStore>()>& new_store) {
    const auto options = [&] {
      ClientOptions options;
      options.client_id = "ledger";
      options.position_store = new_store();
      // Only the end of the client saves.
      options.position_save_interval = std::chrono::hours(1);
      return options;
    };
    Ledger ledger;
    {
      auto client = NewClient(options());
      const Subscription read = Read(*client, ledger, 0, "ledger");
      Publish(*client, 0, 100);
      EXPECT_TRUE(WaitFor([&] { return ledger.size() >= 100; }));
    }
    auto client = NewClient(options());
    Publish(*client, 100, 200);
    const Subscription read = Read(*client, ledger, 0, "ledger");
    EXPECT_TRUE(WaitFor([&] { return ledger.size() >= 200; }));
    EXPECT_EQ(ledger.wrong(), "");
    EXPECT_EQ(ledger.payloads().size(), 200u);
  }

  TempFolder config_folder_;
  std::unique_ptr<BelfrydProcess> broker_;
};

TEST_F(ReplayClient, AHandlerThatDoesNotKeepUpMissesNothing) {
  constexpr int kMessages = 20'000;
  auto client = NewClient();
  Publish(*client, 0, kMessages);
  Ledger ledger;
  const Subscription read = Read(*client, ledger, 64);
  EXPECT_TRUE(WaitFor([&] { return ledger.size() >= kMessages; }));
  EXPECT_EQ(ledger.size(), size_t{kMessages});
  EXPECT_EQ(ledger.wrong(), "");
  EXPECT_EQ(read.dropped(), 0u);
}

TEST_F(ReplayClient, BrokersThatAreKilledLoseNothingAndRepeatNothing) {
  constexpr int kMessages = 20'000;
  auto publisher = NewClient();
  auto reader = NewClient();
  Ledger ledger;
  const Subscription read = Read(*reader, ledger);
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  stored.timeout = seconds(60);
  std::atomic<int> ok{0};
  std::atomic<int> others{0};
  const auto kill_after = [&](int acknowledged) {
    EXPECT_TRUE(WaitFor([&] { return ok >= acknowledged; }));
    broker_->Signal(SIGKILL);
    broker_->Wait();
    broker_->Start();
  };
  std::thread publishing([&] {
    for (int i = 0; i < kMessages; ++i) {
      publisher->Publish("orders.eu", std::to_string(i), stored,
                         [&](const PublishResult& outcome) { ++(outcome.ok() ? ok : others); });
      // So that a kill finds some answered, some stored and not answered, and some not sent.
      if (i % 10 == 0) publisher->Flush(std::chrono::milliseconds(1));
    }
  });
  for (int acknowledged = 500; acknowledged < kMessages; acknowledged += 3000) {
    kill_after(acknowledged);
  }
  publishing.join();
  EXPECT_TRUE(publisher->Flush(seconds(60)));
  EXPECT_EQ(others, 0) << "each is sent again until it is answered";
  EXPECT_TRUE(WaitFor([&] { return ledger.size() >= kMessages; }));
  EXPECT_EQ(ledger.wrong(), "");
  EXPECT_EQ(ledger.payloads().size(), size_t{kMessages});
  for (const auto& [payload, times] : ledger.payloads()) EXPECT_EQ(times, 1) << payload;
}

TEST_F(ReplayClient, ANamedSubscriptionGoesOnInTheNextProcess) {
  ExpectNextClientContinues(
      [this] { return std::make_shared<FilePositionStore>(config_folder_.Path("")); });
}

TEST_F(ReplayClient, ATopicKeepsPositionsForTheNextProcess) {
  ExpectNextClientContinues([this] { return NewTopicStore("orders.readers"); });
}

TEST_F(ReplayClient, ATopicStoreRefusesWhatItCannotRead) {
  std::optional<Positions> positions;
  EXPECT_TRUE(NewClient()->Put("orders.readers", "ledger", "{}").get().ok());
  const Error damaged = NewTopicStore("orders.readers")->Load("ledger", &positions);
  EXPECT_EQ(damaged.code, Error::kPositionStore);
  EXPECT_NE(damaged.text.find("ledger in topic orders.readers"), std::string::npos) << damaged.text;
  EXPECT_FALSE(damaged.retryable);

  const auto without_keys = NewTopicStore("chat.readers");
  EXPECT_EQ(without_keys->Load("ledger", &positions).code, Error::kPositionStore);
  EXPECT_EQ(without_keys->Save("ledger", {}).code, Error::kPositionStore);

  ClientOptions wrong;
  wrong.endpoints = {"no port"};
  TopicPositionStore without_client("orders.readers", wrong);
  EXPECT_EQ(without_client.Load("ledger", &positions).code, Error::kPositionStore);
  EXPECT_EQ(without_client.Save("ledger", {}).code, Error::kPositionStore);
  EXPECT_FALSE(positions);
}

TEST_F(ReplayClient, ASubscriptionToSomeKeysGetsNoOthers) {
  auto client = NewClient();
  const auto publish = [&client](std::string key, std::string_view payload) {
    PublishOptions stored;
    stored.ack = AckLevel::kStored;
    stored.key = std::move(key);
    client->Publish("orders.eu", payload, stored);
    EXPECT_TRUE(client->Flush(seconds(30)));
  };
  std::mutex mutex;
  std::string seen;
  SubscribeOptions options;
  options.start = Start::Earliest();
  options.on_gap = [&](const Gap&) {
    const std::lock_guard lock(mutex);
    seen += "gap ";
  };
  const auto saw = [&](std::string_view expected) {
    return WaitFor([&] {
      const std::lock_guard lock(mutex);
      return seen == expected;
    });
  };
  for (const char* key : {"a", "c", "b"}) publish(key, key);
  Subscription read = client->SubscribeToKeys(
      "orders.eu", {"a", "b"},
      [&](const Message& message) {
        const std::lock_guard lock(mutex);
        seen += std::string(message.payload()) + " ";
      },
      options);
  EXPECT_TRUE(saw("a b "));
  EXPECT_TRUE(read.SetKeys({"c"}).ok());
  for (const char* key : {"a", "c"}) publish(key, "later " + std::string(key));
  EXPECT_TRUE(saw("a b later c "));
  options.start = Start::State();
  seen.clear();
  const Subscription state = client->Subscribe(
      Literal("orders.eu"),
      [&](const Message& message) {
        const std::lock_guard lock(mutex);
        seen += std::string(message.payload()) + " ";
      },
      options);
  EXPECT_TRUE(saw("b later a later c "));
  EXPECT_FALSE(client->Subscribe(Literal("orders.eu"), nullptr, options).SetKeys({"a"}).ok());
}

TEST_F(ReplayClient, KeysAndTheCaughtUpSignalAreOptions) {
  auto client = NewClient();
  const auto publish = [&](const char* key) {
    EXPECT_TRUE(
        client->PublishAndWait("orders.eu", key, {.ack = AckLevel::kStored, .key = key}).ok());
  };
  for (const char* key : {"a", "b"}) publish(key);
  Ledger stored;
  std::promise<size_t> caught_up;
  const Subscription from_start = client->Subscribe(
      Literal("orders.eu"), [&](const Message& message) { stored.Add(message); },
      {.start = Start::Earliest(),
       .keys = std::vector<std::string>{"b"},
       .on_caught_up = [&] { caught_up.set_value(stored.size()); }});
  EXPECT_EQ(caught_up.get_future().get(), 1u);

  Ledger live;
  const SubscribeOptions of_a = {.keys = std::vector<std::string>{"a"}};
  Subscription from_now = client->Subscribe(
      Literal("orders.eu"), [&](const Message& message) { live.Add(message); }, of_a);
  ASSERT_TRUE(from_now.WaitUntilConfirmed(seconds(60)));
  for (const char* key : {"b", "a"}) publish(key);
  ASSERT_TRUE(WaitFor([&] { return live.size() != 0; }));
  EXPECT_EQ(live.payloads(), (std::map<std::string, int>{{"a", 1}}));
  EXPECT_EQ(client->Subscribe(Wildcard("orders.>"), nullptr, of_a).error().code, Error::kBadStart);
}

TEST_F(ReplayClient, EachKindOfFetchCallsTheOptionOnGap) {
  auto client = NewClient();
  ASSERT_TRUE(
      client->EnsureTopics("short", {.replay = TopicOptions::Replay::kMemory, .retain_messages = 1})
          .ok());
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(client->PublishAndWait("short", "x", {.ack = AckLevel::kStored}).ok());
  }
  ASSERT_TRUE(WaitFor([&] { return client->FetchAsync("short").get().messages.size() == 1; }));
  std::atomic<uint64_t> lost = 0;
  const FetchOptions options = {.start = Start::AtOffset(0),
                                .on_gap = [&](const Gap& gap) { lost += gap.count.value_or(0); }};
  EXPECT_TRUE(client->Fetch("short", options, [](const Message&) { return true; }).ok());
  EXPECT_EQ(lost, 2u);
  EXPECT_EQ(client->FetchAsync("short", options).get().gaps.size(), 1u);
  EXPECT_EQ(lost, 4u);
  std::promise<uint64_t> lost_before_callback;
  client->FetchAsync("short", options,
                     [&](const History&) { lost_before_callback.set_value(lost); });
  EXPECT_EQ(lost_before_callback.get_future().get(), 6u);
}

TEST_F(ReplayClient, FetchReadsAndStops) {
  auto client = NewClient();
  Publish(*client, 0, 5000);
  std::vector<uint64_t> offsets;
  FetchOptions options;
  options.start = Start::AtOffset(10);
  options.to_offset = 4990;
  FetchResult result = client->Fetch("orders.eu", options, [&](const Message& message) {
    offsets.push_back(message.position()->offset);
    return true;
  });
  EXPECT_TRUE(result.ok()) << result.error.text;
  ASSERT_EQ(offsets.size(), 4980u);
  EXPECT_EQ(offsets.front(), 10u);
  EXPECT_EQ(offsets.back(), 4989u);
  int visits = 0;
  result = client->Fetch("orders.eu", {}, [&](const Message&) { return ++visits < 3; });
  EXPECT_TRUE(result.ok());
  EXPECT_EQ(result.next->offset, 3u);
  EXPECT_FALSE(client->Fetch("orders.none", {}, nullptr).found);
  EXPECT_EQ(client->Fetch("live", {}, nullptr).error.code, Error::kNoReplay);
}

TEST_F(ReplayClient, ReadsShareAConnectionUntilItBreaks) {
  const auto metric = [&](const std::string& name) {
    const std::string url = "http://127.0.0.1:" + std::to_string(broker_->http_port()) + "/metrics";
    const std::string page = RunProgram({"/usr/bin/curl", "-s", "-m", "30", url}).out;
    return std::stoi(page.substr(page.find("\n" + name + " ") + name.size() + 2));
  };
  auto client = NewClient();
  Publish(*client, 0, 1);
  const auto fetch = [&] {
    return client->Fetch("orders.eu", {}, [](const Message&) { return true; }).messages;
  };
  constexpr int kRounds = 100;
  for (int i = 0; i < kRounds; ++i) {
    ASSERT_EQ(fetch(), 1u);
    Error error;
    ASSERT_FALSE(client->Get("orders.none", "key", &error));
    ASSERT_TRUE(error.ok()) << error.text;
  }
  // The session's and one more, unless the machine stood still until an idle one expired.
  EXPECT_LT(metric("belfry_rpc_connections_accepted_total"), 10);

  broker_->Kill();
  broker_->Start();
  EXPECT_EQ(fetch(), 1u);
  // The idle connection closes, and the session's stays.
  ASSERT_TRUE(client->WaitUntilConnected(seconds(30)));
  EXPECT_TRUE(WaitFor([&] { return metric("belfry_rpc_connections") == 1; }));
}

TEST_F(ReplayClient, DeclaredTopicsAreStoredAndNeverEmptied) {
  const auto client = NewClient();
  const TopicOptions rooms = {.replay = TopicOptions::Replay::kDisk, .keys = 10};
  for (int start = 0; start < 2; ++start) ASSERT_TRUE(client->EnsureTopics("rooms.>", rooms).ok());
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  ASSERT_TRUE(client->Publish("rooms.1", "hello", stored).get().ok());
  EXPECT_EQ(client->EnsureTopics("rooms.>", {.replay = TopicOptions::Replay::kMemory}).code,
            Error::kConditionFailed);
  EXPECT_EQ(client->Fetch("rooms.1", {}, [](const Message&) { return true; }).messages, 1u);
  ASSERT_TRUE(client->EnsureTopicsMatching(Glob("chat:*"), rooms).ok());
  EXPECT_TRUE(client->Publish("chat:1", "hello", stored).get().ok());
}

}  // namespace
}  // namespace belfry::test
