// SPDX-License-Identifier: Apache-2.0
// usage: asio_operations HOST:PORT      of a broker with key-value topics below "rooms"
// Uses belfry/asio.h with each kind of completion token, and prints what went wrong.
#ifdef __clang__  // Asio 1.22 does not detect Clang's coroutines.
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif
#ifdef WITH_BOOST
#include <utility>
// Boost 1.74 lacks that include.
#include <boost/asio.hpp>
namespace asio = boost::asio;
#else
#include <asio.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#endif
#include <belfry/asio.h>

#include <iostream>
#include <thread>

namespace {

using namespace std::chrono_literals;
using asio::use_awaitable;

void Check(bool holds, const char* what) {
  if (!holds) std::cout << "wrong: " << what << "\n";
}

asio::awaitable<void> Await(belfry::AsioClient broker) {
  const auto sent = co_await broker.AsyncPublish("news", "hi", use_awaitable);
  Check(sent.ok(), "publish");
  const auto refused = co_await broker.AsyncPublish("", "hi", use_awaitable);
  Check(refused.error.code == belfry::Error::kBadTopic, "refusal");
  const belfry::PutOptions briefly{.ttl = 1h};
  const auto put = co_await broker.AsyncPut("rooms.1", "topic", "tea", briefly, use_awaitable);
  Check(put.ok(), "put");
  const auto added = co_await broker.AsyncAdd("rooms.1", "visits", 0, use_awaitable);
  Check(added.sum == 0, "add");
  const auto got = co_await broker.AsyncGet("rooms.1", "topic", use_awaitable);
  Check(got.value && got.value->payload() == "tea", "get");
  const auto counted = co_await broker.AsyncCount("rooms.1", use_awaitable);
  Check(counted.count == 2, "count");
  const belfry::FetchOptions last{.start = belfry::Start::Last(1)};
  const auto history = co_await broker.AsyncFetch("rooms.1", last, use_awaitable);
  Check(history.messages.size() == 1 && history.messages[0].key() == "visits", "fetch");
  const auto replies = co_await broker.AsyncRequest("echo", "ping", use_awaitable);
  Check(replies.ok() && replies.messages[0].payload() == "ping", "request");
}

template <class Result>
concept WorksWith = requires(belfry::Client& client, Result (*handler)(const belfry::Message&)) {
  client.Work("group", "jobs", handler, {.concurrency = 2});
};
template <class Result>
concept SubscribesWith = requires(belfry::Client& client, Result (*on)(const belfry::Message&)) {
  client.Subscribe(belfry::Literal("news"), on);
};
template <class Result>
concept AcquiresWith = requires(belfry::Client& client, Result (*on_lost)(const belfry::Error&)) {
  client.Acquire("rooms.1", "owner", nullptr, on_lost);
};
using Coroutine = asio::awaitable<void>;
static_assert(WorksWith<bool> && SubscribesWith<bool> && AcquiresWith<bool>);
static_assert(!WorksWith<Coroutine> && !SubscribesWith<Coroutine> && !AcquiresWith<Coroutine>);

asio::awaitable<void> Save(belfry::AsioClient broker, std::string key) {
  for (int step = 0; step < 20; ++step) co_await broker.AsyncGet("rooms.3", key, use_awaitable);
  const auto saved = co_await broker.AsyncPut("rooms.3", key, "saved", use_awaitable);
  Check(saved.ok(), "a drain waits for a coroutine's operations");
}

// One coroutine runs when the drain begins, and on_lost spawns another.
void DrainWhileSaving(const char* address, belfry::Client& reader) {
  asio::io_context io;
  auto work = asio::make_work_guard(io);
  const auto client = belfry::Client::Create(
      {.endpoints = {address}, .executor = belfry::MakeAsioExecutor(io.get_executor())});
  const belfry::AsioClient broker(*client, io.get_executor());
  const auto on_held = [&](uint64_t /*fencing_token*/) {
    asio::co_spawn(io, Save(broker, "before"), asio::detached);
    broker.AsyncDrain(60s, [&](bool drained) {
      Check(drained, "a drain with coroutines");
      work.reset();
    });
  };
  const auto on_lost = [&](const belfry::Error& /*why*/) {
    Check(reader.Get("rooms.3", "before").has_value(), "the lease outlasts the first save");
    asio::co_spawn(io, Save(broker, "after"), asio::detached);
  };
  const belfry::Hold lease = client->Acquire("rooms.3", "owner", on_held, on_lost);
  io.run();
  Check(reader.Get("rooms.3", "after").has_value(), "the save of on_lost");
}

#ifndef WITH_BOOST
asio::awaitable<void> Race(belfry::AsioClient broker) {
  using asio::experimental::awaitable_operators::operator||;
  asio::steady_timer timer(broker.get_executor(), 1ms);
  const belfry::RequestOptions patient{.timeout = 1h};
  const auto first = co_await (broker.AsyncRequest("silent", "", patient, use_awaitable) ||
                               timer.async_wait(use_awaitable));
  Check(first.index() == 1, "the timer wins");
}

void Cancel(const belfry::AsioClient& broker, asio::io_context& io) {
  asio::cancellation_signal signal;
  belfry::Error error;
  broker.AsyncRequest(
      "silent", "", {.timeout = 1h},
      asio::bind_cancellation_slot(signal.slot(),
                                   [&](const belfry::Replies& replies) { error = replies.error; }));
  signal.emit(asio::cancellation_type::terminal);
  Check(error.ok(), "a handler runs only on its executor");
  asio::co_spawn(io, Race(broker), asio::detached);
  io.restart();
  io.run();
  Check(error.code == belfry::Error::kCancelled, "cancellation");
}
#endif

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  asio::io_context io;
  auto client = belfry::Client::Create({.endpoints = {argv[1]}});
  const belfry::AsioClient broker(*client, io.get_executor());
  auto echo = client->Serve(belfry::Literal("echo"), [](const belfry::Message& request) {
    return std::string(request.payload());
  });
  auto silent = client->Subscribe(belfry::Literal("silent"), nullptr, {.concurrency = 2});
  Check(echo.WaitUntilConfirmed(60s) && silent.WaitUntilConfirmed(60s), "subscriptions");

  // Without a work guard: each operation is work.
  int completed = 0;
  asio::co_spawn(io, Await(broker),
                 [&](const std::exception_ptr& thrown) { completed += thrown ? 0 : 1; });
  const auto strand = asio::make_strand(io);
  broker.AsyncPublish(
      "news", "hi",
      asio::bind_executor(
          strand, [&, owned = std::make_unique<int>(1)](const belfry::PublishResult& sent) {
            Check(sent.ok() && strand.running_in_this_thread(), "the handler's executor");
            completed += *owned;
          }));
  auto future = broker.AsyncGet("rooms.2", "none", asio::use_future);
  io.run();
  const belfry::GetResult none = future.get();
  Check(completed == 2 && none.ok() && !none.value, "all tokens complete");
#ifndef WITH_BOOST
  Cancel(broker, io);
#endif
  DrainWhileSaving(argv[1], *client);

  broker.AsyncDrain(60s, [](bool drained) { Check(drained, "drain"); });
  io.restart();
  io.run();
  client.reset();
  auto late = broker.AsyncPublish("news", "hi", asio::use_future);
  io.restart();
  io.run();
  Check(late.get().error.code == belfry::Error::kClientClosed, "after the client");
  std::cout << "done\n";
}
