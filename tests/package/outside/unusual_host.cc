// SPDX-License-Identifier: Apache-2.0
// usage: unusual_host HOST:PORT MODE [CA]
// What applications do to the library's process. Exits with 0 if the client has worked.
#include <belfry/belfry.h>
#include <openssl/ssl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <future>
#include <thread>

namespace {

using namespace std::chrono_literals;

struct OwnThreads : belfry::Executor {
  void Post(std::function<void()> task) override { std::thread(std::move(task)).detach(); }
};

// Connects in its destructor, after the exit handlers that main has registered.
struct Global {
  Global() = default;
  Global(const Global&) = delete;
  Global& operator=(const Global&) = delete;
  ~Global() {
    if (client != nullptr) _exit(client->Count("rooms.1", nullptr, 60s) ? 0 : 1);
  }
  std::unique_ptr<belfry::Client> client;
} global;

bool OutlivesShortageOfThreads(belfry::Client& client) {
  std::promise<void> handled;
  auto moves = client.Subscribe(belfry::Literal("moves"),
                                [&](const belfry::Message&) { handled.set_value(); });
  rlimit usual{};
  if (!moves.WaitUntilConfirmed(60s) || getrlimit(RLIMIT_NPROC, &usual) != 0) return false;
  const rlimit none{1, usual.rlim_max};
  setrlimit(RLIMIT_NPROC, &none);
  // The second result comes behind the first message.
  client.Publish("moves", "e4").get();
  client.Publish("other", "").get();
  setrlimit(RLIMIT_NPROC, &usual);
  return handled.get_future().wait_for(60s) == std::future_status::ready;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  const std::string mode = argv[2];
  belfry::ClientOptions options{.endpoints = {argv[1]}};
  if (mode == "own-executor") options.executor = std::make_shared<OwnThreads>();
  // The limit does not apply to root.
  if (mode == "few-threads" && getuid() == 0 && setuid(65534) != 0) return 2;
  if (mode == "global" && argc == 4) {
    OPENSSL_init_ssl(0, nullptr);
    options.tls.ca_file = argv[3];
    global.client = belfry::Client::Create(options);
    return 1;
  }
  const auto client = belfry::Client::Create(options);
  if (client == nullptr) return 1;
  if (mode == "few-threads") return OutlivesShortageOfThreads(*client) ? 0 : 1;
  return client->Publish("moves", "e4").get().ok() ? 0 : 1;
}
