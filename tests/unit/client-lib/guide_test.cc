// SPDX-License-Identifier: Apache-2.0
//
// The code of docs/connect/cpp.md, compiled and run; and a check that the guide shows nothing else.
// There is no broker here: what needs one ends as it must without one.
#ifdef __clang__  // Asio 1.22 does not detect Clang's coroutines.
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif
#include <belfry/asio.h>
#include <belfry/belfry.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/use_awaitable.hpp>
#include <chrono>
#include <coroutine>
#include <exception>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/places.h"

namespace {

// A minimal coroutine type that starts suspended, as in examples/await_publish.cc.
struct [[nodiscard]] Task {
  struct promise_type {
    Task get_return_object() { return {std::coroutine_handle<promise_type>::from_promise(*this)}; }
    std::suspend_always initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  std::coroutine_handle<> start;
};

std::unique_ptr<belfry::Client> Connect() {
  // clang-format off
  belfry::ClientOptions options;
  options.endpoints = {"127.0.0.1:7450"};
  options.client_id = "web-1";
  options.on_state = [](const belfry::StateChange& change) {
    std::clog << "belfry: " << ToString(change.state) << " " << change.endpoint << " "
              << change.reason.text << "\n";
  };
  belfry::Error error;
  std::unique_ptr<belfry::Client> client = belfry::Client::Create(options, &error);
  if (client == nullptr) std::cerr << error.text << "\n";
  // clang-format on
  return client;
}

// A client for which there is no broker: port 1 of loopback is nobody's.
std::unique_ptr<belfry::Client> Unconnected() {
  belfry::ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  return belfry::Client::Create(options);
}

TEST(Guide, Connect) {
  const auto client = Connect();
  ASSERT_NE(client, nullptr);
  client->Close();
  EXPECT_EQ(client->state(), belfry::State::kClosed);
}

TEST(Guide, WrongOptionsAreNamed) {
  belfry::ClientOptions options;
  options.tls.ca_file = "ca.pem";
  options.tls.cert_file = "web-1.pem";
  options.tls.key_file = "web-1.key";
  belfry::Error error;
  EXPECT_EQ(belfry::Client::Create(options, &error), nullptr);
  EXPECT_EQ(error.code, belfry::Error::kInvalidOption);
  EXPECT_EQ(error.text.find("tls.ca_file"), 0u);
}

std::string TokenFromLoginServer() { return "abc"; }

TEST(Guide, LogIn) {
  belfry::ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  belfry::Error error;
  // clang-format off
  belfry::Login login = belfry::PasswordLogin("chat", "market-day");
  login = belfry::TokenFileLogin("/run/secrets/belfry-token");  // re-read for each login
  std::unique_ptr<belfry::Client> chat = belfry::Client::Create(options, login, &error);

  belfry::Login fresh = [] {
    belfry::Credentials credentials;
    credentials.token = TokenFromLoginServer();  // may block
    return credentials;
  };
  // clang-format on
  EXPECT_NE(chat, nullptr) << error.text;
  EXPECT_EQ(fresh().token, "abc");
}

TEST(Guide, Subscribe) {
  const auto client = Unconnected();
  // clang-format off
  belfry::Subscription rooms = client->Subscribe(
      belfry::Wildcard("rooms.*.events"), [](const belfry::Message& message) {
        std::cout << message.topic() << ": " << message.payload() << "\n";
      });

  belfry::SubscribeOptions subscribe;
  subscribe.on_confirmed = [] { std::clog << "nothing is missed from here on\n"; };
  subscribe.on_refused = [](const belfry::Error& why) { std::clog << why.text << "\n"; };
  subscribe.on_gap = [](const belfry::Gap& gap) {
    std::clog << "lost " << (gap.count ? std::to_string(*gap.count) : "some") << " messages\n";
  };
  belfry::Subscription alerts = client->Subscribe(
      belfry::Literal("alerts"), [](const belfry::Message&) {}, subscribe);
  // clang-format on
  EXPECT_FALSE(rooms.confirmed());
  EXPECT_EQ(client->stats().subscriptions, 2u);
}

TEST(Guide, PublishWithAFuture) {
  const auto client = Unconnected();
  client->Close();
  // clang-format off
  std::future<belfry::PublishResult> sent = client->Publish("rooms.7.events", "hello");
  const belfry::PublishResult outcome = sent.get();
  switch (outcome.kind) {
    case belfry::PublishResult::Kind::kOk:
      break;
    case belfry::PublishResult::Kind::kFailed:  // definitely not published
    case belfry::PublishResult::Kind::kUnknown:  // may have been published
      std::clog << outcome.error.text << "\n";
  }
  // clang-format on
  EXPECT_EQ(outcome.kind, belfry::PublishResult::Kind::kFailed);
}

TEST(Guide, PublishWithACallbackAndDrain) {
  const auto client = Unconnected();
  client->Close();
  // clang-format off
  belfry::PublishOptions publish;
  publish.headers = {{"content-type", "text/plain"}};
  publish.timeout = std::chrono::seconds(2);
  client->Publish("rooms.7.events", "hello", publish, [](const belfry::PublishResult& done) {
    if (!done.ok()) std::clog << done.error.text << "\n";
  });
  client->Publish("metrics.load", "0.7", {}, nullptr);
  client->Flush(std::chrono::seconds(5));

  client->Drain(std::chrono::seconds(5));
  // clang-format on
  EXPECT_EQ(client->stats().outcomes_failed, 2u);
}

// clang-format off
Task Greet(belfry::Client& client) {
  const belfry::PublishResult outcome = co_await belfry::AwaitPublish(client, "rooms.7.events", "hello");
  if (!outcome.ok()) std::clog << outcome.error.text << "\n";
}
// clang-format on

Task Outcomes(belfry::Client& client, std::vector<std::string> payloads,
              std::promise<std::vector<belfry::PublishResult>> done) {
  std::vector<belfry::PublishResult> outcomes;
  for (const std::string& payload : payloads) {
    belfry::PublishOptions options;
    options.timeout = std::chrono::milliseconds(1);
    outcomes.push_back(co_await belfry::AwaitPublish(client, "t", payload, options));
  }
  done.set_value(std::move(outcomes));
}

TEST(Guide, PublishFromACoroutine) {
  const auto client = Unconnected();
  // Those of a client that is not connected come later, on its executor.
  std::promise<std::vector<belfry::PublishResult>> promise;
  auto outcomes = promise.get_future();
  Outcomes(*client, {"1", "2", "3"}, std::move(promise)).start();
  const auto later = outcomes.get();
  ASSERT_EQ(later.size(), 3u);
  for (const auto& outcome : later) EXPECT_EQ(outcome.error.code, belfry::Error::kTimeout);
  // Those of a closed one at once.
  client->Close();
  Greet(*client).start();
  promise = {};
  outcomes = promise.get_future();
  Outcomes(*client, std::vector<std::string>(1'000, "x"), std::move(promise)).start();
  const auto at_once = outcomes.get();
  ASSERT_EQ(at_once.size(), 1'000u);
  for (const auto& outcome : at_once) EXPECT_EQ(outcome.error.code, belfry::Error::kClientClosed);
  EXPECT_EQ(client->stats().outcomes_failed, 1'004u);
}

// clang-format off
asio::awaitable<void> Visit(belfry::AsioClient broker) {  // belfry::AsioClient(*client, io.get_executor())
  const belfry::GetResult topic = co_await broker.AsyncGet("rooms.7", "topic", asio::use_awaitable);
  if (topic.value) std::cout << topic.value->payload() << "\n";
  const belfry::PublishResult sent = co_await broker.AsyncPublish("rooms.7.events", "hello", asio::use_awaitable);
  if (!sent.ok()) std::clog << ToString(sent.error) << "\n";
}
// clang-format on

TEST(Guide, OperationsInAnAsioCoroutine) {
  asio::io_context io;
  const auto client = Unconnected();
  client->Close();
  asio::co_spawn(io, Visit(belfry::AsioClient(*client, io.get_executor())), asio::detached);
  io.run();
  EXPECT_EQ(client->stats().outcomes_failed, 1u);
}

TEST(Guide, HandlersOnAnAsioContext) {
  // clang-format off
  asio::io_context io;
  belfry::ClientOptions on_asio;
  on_asio.executor = belfry::MakeAsioExecutor(io.get_executor());  // <belfry/asio_executor.h>
  // clang-format on
  auto work = asio::make_work_guard(io);
  std::thread runner([&] { io.run(); });
  std::promise<std::thread::id> told;
  on_asio.endpoints = {"127.0.0.1:1"};
  on_asio.on_state = [&](const belfry::StateChange& change) {
    if (change.state == belfry::State::kClosed) told.set_value(std::this_thread::get_id());
  };
  auto client = belfry::Client::Create(on_asio);
  client->Close();
  EXPECT_EQ(told.get_future().get(), runner.get_id());
  client.reset();
  work.reset();
  runner.join();
}

TEST(Guide, OverflowAndParallel) {
  const auto client = Unconnected();
  // clang-format off
  belfry::SubscribeOptions prices;
  prices.overflow = belfry::OverflowPolicy::kConflate;
  prices.concurrency = 4;  // with options.handler_threads = 4
  belfry::Subscription latest = client->Subscribe(
      belfry::Wildcard("prices.>"), [](const belfry::Message&) {}, prices);
  // clang-format on
  EXPECT_EQ(client->stats().broker_subscriptions, 1u);
}

TEST(Guide, ChatHistory) {
  const auto client = Unconnected();
  const belfry::Position oldest{1, 7};
  // clang-format off
  belfry::SubscribeOptions recent;
  recent.start = belfry::Start::LastMatching(50);
  belfry::Subscription kitchen = client->SubscribeToKeys(
      "chat.rooms", {"kitchen"},
      [](const belfry::Message& message) { std::cout << message.payload() << "\n"; }, recent,
      [] { std::cout << "the history is complete\n"; });

  // `oldest` is the position() of the oldest message on the screen.
  const belfry::FetchResult page = client->FetchBefore(
      "chat.rooms", oldest, 50,
      [](const belfry::Message& message) {
        std::cout << message.payload() << "\n";
        return true;
      },
      {"kitchen"});
  if (page.ok() && page.messages < 50) std::cout << "there are no older messages\n";
  // clang-format on
  EXPECT_EQ(page.error.code, belfry::Error::kConnectionLost);
}

TEST(Guide, History) {
  const auto client = Unconnected();
  // clang-format off
  belfry::SubscribeOptions replay;
  replay.start = belfry::Start::Earliest();
  replay.on_attached = [](const belfry::TopicAttached& topic) {
    std::clog << topic.topic << " from " << topic.next.offset << " to " << topic.head << "\n";
  };
  belfry::Subscription orders = client->Subscribe(
      belfry::Wildcard("orders.>"),
      [](const belfry::Message& message) {
        if (message.position()) std::cout << message.position()->offset << "\n";
      },
      replay);

  belfry::ClientOptions keeping;
  keeping.position_store = std::make_shared<belfry::FilePositionStore>("/var/lib/app");
  std::unique_ptr<belfry::Client> ledger = belfry::Client::Create(keeping);
  belfry::SubscribeOptions named;
  named.name = "ledger";
  named.start = belfry::Start::Earliest();  // used only if no position is saved
  belfry::Subscription entries = ledger->Subscribe(
      belfry::Wildcard("orders.>"), [](const belfry::Message&) {}, named);

  keeping.position_store = std::make_shared<belfry::TopicPositionStore>("state.readers", keeping);

  belfry::FetchOptions last;
  last.start = belfry::Start::Last(10);
  const belfry::FetchResult fetched = client->Fetch("orders.eu", last, [](const belfry::Message& message) {
    std::cout << message.payload() << "\n";
    return true;  // return false to stop
  });
  if (!fetched.ok()) std::clog << fetched.error.text << "\n";
  // clang-format on
  EXPECT_TRUE(orders.error().ok());
  EXPECT_TRUE(entries.error().ok()) << entries.error().text;
  EXPECT_EQ(fetched.error.code, belfry::Error::kConnectionLost);
  client->Close();
  EXPECT_EQ(client->Fetch("orders.eu", last, nullptr).error.code, belfry::Error::kClientClosed);
}

TEST(Guide, Values) {
  const auto client = Unconnected();
  std::thread closer([&] { client->Close(); });
  // clang-format off
  belfry::Mirror rooms = client->Mirror(
      belfry::Wildcard("rooms.*"), [](const belfry::Message& message, bool removed) {
        std::clog << message.topic() << " " << message.key() << (removed ? " is gone" : " has changed") << "\n";
      });
  rooms.WaitUntilComplete(std::chrono::seconds(5));
  if (const auto topic = rooms.Get("rooms.7", "topic")) std::cout << topic->payload() << "\n";

  belfry::PutOptions claim;
  claim.if_absent = true;
  claim.ttl = std::chrono::seconds(30);
  const belfry::PublishResult claimed = client->Put("rooms.7", "owner", "ann", claim).get();
  if (claimed.error.code == belfry::Error::kConditionFailed) std::cout << "somebody else has it\n";
  client->Add("rooms.7", "visits", 1, {}, [](const belfry::AddResult& outcome) {
    if (outcome.ok()) std::cout << *outcome.sum << " visits\n";
  });
  // clang-format on
  closer.join();
  EXPECT_EQ(rooms.size(), 0u);
  EXPECT_EQ(claimed.error.code, belfry::Error::kClientClosed);
}

std::vector<std::string> LinesOf(const std::string& path) {
  std::ifstream file(path);
  EXPECT_TRUE(file.good()) << path;
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    lines.push_back(line.substr(std::min(line.find_first_not_of(' '), line.size())));
  }
  return lines;
}

TEST(Guide, ShowsOnlyCodeThatIsCompiledHere) {
  std::string compiled = "\n";
  for (const std::string& line :
       LinesOf(belfry::test::SourcePath("tests/unit/client-lib/guide_test.cc"))) {
    compiled += line + "\n";
  }
  int blocks = 0;
  std::string block;
  bool inside = false;
  std::vector<std::string> lines = LinesOf(belfry::test::SourcePath("docs/connect/cpp.md"));
  for (std::string& line : LinesOf(belfry::test::SourcePath("docs/use/chat-history.md"))) {
    lines.push_back(std::move(line));
  }
  for (const std::string& line : lines) {
    if (line == "```cpp") {
      inside = true;
      block = "\n";
    } else if (line == "```" && inside) {
      inside = false;
      ++blocks;
      EXPECT_NE(compiled.find(block), std::string::npos) << "not compiled:" << block;
    } else if (inside) {
      block += line + "\n";
    }
  }
  EXPECT_EQ(blocks, 20);
}

}  // namespace
