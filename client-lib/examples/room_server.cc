// SPDX-License-Identifier: Apache-2.0
// A chat server on Asio coroutines. Run several: their users share the rooms, see who is there and
// what was said, and exactly one server owns each room and rolls its dice.
//
//   room_server PORT [HOST:PORT...]     then: nc 127.0.0.1 PORT, and type ROOM NAME, text or /roll
#ifdef __clang__  // Asio 1.22 does not detect Clang's coroutines.
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif
#include <belfry/asio.h>

#include <asio.hpp>
#include <iostream>
#include <map>
#include <random>
#include <sstream>

using asio::use_awaitable;
using asio::ip::tcp;
using namespace std::chrono_literals;

// One connection. All code runs on the io_context's one thread, so nothing needs a lock.
struct User : std::enable_shared_from_this<User> {
  explicit User(tcp::socket accepted) : socket(std::move(accepted)) {}

  void Send(const std::string& line) {
    unsent += line + "\n";
    if (unsent.size() > (1 << 20)) return socket.close();  // too slow
    if (!std::exchange(is_writing, true)) {
      asio::co_spawn(socket.get_executor(), Write(shared_from_this()), asio::detached);
    }
  }
  static asio::awaitable<void> Write(std::shared_ptr<User> user) {
    while (!user->unsent.empty()) {
      const std::string lines = std::exchange(user->unsent, {});
      co_await asio::async_write(user->socket, asio::buffer(lines), use_awaitable);
    }
    user->is_writing = false;
  }
  asio::awaitable<std::string> ReadLine() {
    const size_t size = co_await asio::async_read_until(socket, asio::dynamic_buffer(input, 4096),
                                                        '\n', use_awaitable);
    std::string line = input.substr(0, input.find_first_of("\r\n"));
    input.erase(0, size);
    co_return line;
  }

  tcp::socket socket;
  std::string input;
  std::string unsent;
  bool is_writing = false;
};

struct Server {
  // Each server with users in a room waits for its lease, and the holder answers its requests.
  std::shared_ptr<belfry::Hold> Compete(const std::string& room) {
    std::erase_if(leases, [](const auto& known) { return known.second.expired(); });
    if (auto lease = leases[room].lock()) return lease;
    const auto roll = [](const belfry::Message&) {
      return std::to_string(std::random_device()() % 6 + 1);
    };
    auto lease = std::make_shared<belfry::Hold>(client.Acquire(
        "rooms.owners", room, [room](uint64_t) { std::cout << "owns " << room << std::endl; },
        [room](const belfry::Error&) { std::cout << "lost " << room << std::endl; },
        {.leave_after = 5s, .on_request = roll}));
    leases[room] = lease;
    return lease;
  }

  asio::awaitable<void> Serve(std::shared_ptr<User> user) {
    std::string room;
    std::string name;
    std::istringstream(co_await user->ReadLine()) >> room >> name;
    if (name.empty()) co_return user->Send("! begin with: ROOM NAME");
    // Each of these ends when the coroutine does, at the latest with the connection.
    const auto refused = [user](const belfry::Error& why) { user->Send("! " + why.text); };
    const auto lease = Compete(room);
    const belfry::Hold member =
        client.Join("rooms.members." + room, name, "", {.leave_after = 5s, .on_refused = refused});
    const belfry::Mirror members =
        client.Presence(belfry::Literal("rooms.members." + room),
                        [user](belfry::MemberEvent event, const belfry::Message& who) {
                          user->Send("* " + std::string(who.key()) + " " + ToString(event));
                        },
                        {.on_refused = refused});
    // The history and then each new line, once and in order, also when a node fails.
    const std::string topic = "rooms.chat." + room;
    const belfry::Subscription chat = client.Subscribe(
        belfry::Literal(topic),
        [user](const belfry::Message& said) { user->Send(std::string(said.payload())); },
        {.on_gap = [user](const belfry::Gap&) { user->Send("! some lines are missing"); },
         .on_refused = refused,
         .start = belfry::Start::Last(20)});

    const belfry::RequestOptions to_owner{.key = room};
    const belfry::PublishOptions stored{.ack = belfry::AckLevel::kStored, .timeout = 30s};
    while (true) {
      std::string text = co_await user->ReadLine();
      if (text == "/roll") {
        const auto roll = co_await broker.AsyncRequest("rooms.owners", "", to_owner, use_awaitable);
        if (!roll.ok()) {
          user->Send("! no dice: " + roll.error.text);
          continue;
        }
        text = "rolls " + std::string(roll.messages.front().payload());
      }
      text.insert(0, name + ": ");
      const auto sent = co_await broker.AsyncPublish(topic, text, stored, use_awaitable);
      if (!sent.ok()) user->Send("! " + ToString(sent.error));
    }
  }

  asio::awaitable<void> Listen(tcp::acceptor acceptor) {
    std::cout << "listening on " << acceptor.local_endpoint().port() << std::endl;
    const auto io = acceptor.get_executor();
    for (std::error_code full;;) {  // out of descriptors
      if (full) co_await asio::steady_timer(io, 100ms).async_wait(use_awaitable);
      auto user = std::make_shared<User>(
          co_await acceptor.async_accept(asio::redirect_error(use_awaitable, full)));
      if (!full) asio::co_spawn(io, Serve(std::move(user)), asio::detached);
    }
  }

  belfry::Client& client;
  belfry::AsioClient broker;
  std::map<std::string, std::weak_ptr<belfry::Hold>> leases{};
};

int main(int argc, char** argv) try {
  if (argc < 2) throw std::invalid_argument("usage: room_server PORT [HOST:PORT...]");
  asio::io_context io;  // before the client, so that it outlives it
  tcp::acceptor acceptor(
      io, {asio::ip::address_v4::loopback(), static_cast<uint16_t>(std::stoi(argv[1]))});
  belfry::ClientOptions options{.executor = belfry::MakeAsioExecutor(io.get_executor())};
  if (argc > 2) options.endpoints.assign(argv + 2, argv + argc);
  belfry::Error error;
  const auto client = belfry::Client::Create(options, &error);
  constexpr auto kDisk = belfry::TopicOptions::Replay::kDisk;
  if (!error)
    error = client->EnsureTopics("rooms.chat.>", {.replay = kDisk, .retain_messages = 1000});
  if (!error) error = client->EnsureTopics("rooms.members.>", {.replay = kDisk, .keys = 10'000});
  if (!error) error = client->EnsureTopics("rooms.owners", {.replay = kDisk, .keys = 100'000});
  if (error) throw std::runtime_error(ToString(error));

  Server server{*client, {*client, io.get_executor()}};
  asio::co_spawn(io, server.Listen(std::move(acceptor)), [](const std::exception_ptr& failure) {
    if (failure) std::rethrow_exception(failure);
  });
  // The rooms go to other servers at once, and users have 5 s to come back before they are gone.
  asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](std::error_code, int) {
    server.broker.AsyncDrain(5s, belfry::HandOver::kYes, [&](bool) { io.stop(); });
  });
  io.run();
} catch (const std::exception& failure) {
  std::cerr << "room_server: " << failure.what() << "\n";
  return 1;
}
