// SPDX-License-Identifier: Apache-2.0
//
// The load of `./dev bench counts`: messages that each travel alone, on Belfry or Redis. The tools
// around this program count instructions and system calls. It counts wake-ups itself, and prints
// them as one line of JSON.
#include <fmt/format.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "bench/small_load.h"

namespace belfry::bench {
namespace {

constexpr std::string_view kTopic = "counts";
constexpr size_t kPayloadBytes = 128;
// Not counted: connections grow their buffers during the first messages.
constexpr int kWarmUpMessages = 20;

struct Options : SmallLoad {
  size_t subscribers = 1;
  int messages = 100;
  int period_us = 2000;
  bool idle = false;
};

// Deliveries and publish results.
std::atomic<size_t> arrivals{0};

class Clients {
 public:
  virtual ~Clients() = default;
  // Without subscribers, waits for the result.
  virtual void Publish(std::string_view payload) = 0;
};

class BelfryClients final : public Clients {
 public:
  explicit BelfryClients(const Options& options) : publisher_(Connect(options)) {
    for (size_t i = 0; i < options.subscribers; ++i) {
      subscribers_.push_back(Connect(options));
      subscriptions_.push_back(subscribers_.back()->Subscribe(Literal(std::string(kTopic)),
                                                              [](const Message&) { ++arrivals; }));
      Require(subscriptions_.back().WaitUntilConfirmed(kPatience), "cannot subscribe");
    }
  }

  void Publish(std::string_view payload) override {
    if (!subscribers_.empty()) return publisher_->Publish(kTopic, payload, {}, OnResult);
    OnResult(publisher_->PublishAndWait(kTopic, payload));
  }

 private:
  static std::unique_ptr<Client> Connect(const Options& options) {
    ClientOptions client_options;
    if (options.system == "inline") {
      client_options.executor = MakeInlineExecutor();
      client_options.event_loop = EventLoop::kShared;
    }
    return ConnectBelfry(options, std::move(client_options));
  }
  static void OnResult(const PublishResult& outcome) {
    Require(outcome.ok(), "a publish failed");
    ++arrivals;
  }

  std::unique_ptr<Client> publisher_;
  std::vector<std::unique_ptr<Client>> subscribers_;
  std::vector<Subscription> subscriptions_;
};

// The publisher waits for each reply, and one thread reads all subscribers.
class RedisClients final : public Clients {
 public:
  explicit RedisClients(const Options& options) : publisher_(ConnectRedis(options)) {
    for (size_t i = 0; i < options.subscribers; ++i) {
      subscribers_.push_back(ConnectRedis(options));
      RedisConnection& subscriber = *subscribers_.back();
      Require(subscriber.Ask({"SUBSCRIBE", kTopic}).ok(), "cannot subscribe");
      epoll_event event = {.events = EPOLLIN, .data = {.ptr = &subscriber}};
      Require(epoll_ctl(epoll_, EPOLL_CTL_ADD, subscriber.fd(), &event) == 0, "epoll failed");
    }
    std::thread([this] { Read(); }).detach();
  }

  void Publish(std::string_view payload) override {
    Require(publisher_->Ask({"PUBLISH", kTopic, payload}).ok(), "a publish failed");
    ++arrivals;
  }

 private:
  void Read() const {
    for (std::array<epoll_event, 64> events = {};;) {
      const int ready = epoll_wait(epoll_, events.data(), events.size(), -1);
      for (int i = 0; i < ready; ++i) {
        auto& subscriber = *static_cast<RedisConnection*>(events[i].data.ptr);
        subscriber.Receive();
        Require(subscriber.alive(), "the server closed a connection");
        while (subscriber.Next() != nullptr) ++arrivals;
      }
    }
  }

  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::unique_ptr<RedisConnection> publisher_;
  std::vector<std::unique_ptr<RedisConnection>> subscribers_;
};

// How often its threads have gone to sleep, and so were woken.
int64_t WakeUps(pid_t pid) {
  int64_t sum = 0;
  for (const auto& task : std::filesystem::directory_iterator(fmt::format("/proc/{}/task", pid))) {
    std::ifstream status(task.path() / "status");
    for (std::string word; status >> word && word != "voluntary_ctxt_switches:";) {
    }
    if (int64_t count = 0; status >> count) sum += count;
  }
  return sum;
}

// Sleeps instead of waiting for a notification, which would count as the client's work. Returns the
// number of sleeps: each is one system call and one wake-up.
int64_t PublishAlone(const Options& options, Clients& clients, int messages, bool idle) {
  const std::string payload(kPayloadBytes, 'x');
  const auto period = std::chrono::microseconds(options.period_us);
  Steady::time_point next = Steady::now();
  int64_t pauses = 0;
  for (int i = 0; i < messages; ++i) {
    const size_t complete = idle ? 0 : arrivals + options.subscribers + 1;
    const int64_t give_up = pauses + kPatience / period;
    if (!idle) clients.Publish(payload);
    do {
      Require(++pauses < give_up, "a message did not arrive");
      next = std::max(next + period, Steady::now() + period / 4);
      std::this_thread::sleep_until(next);
    } while (arrivals < complete);
  }
  return pauses;
}

[[noreturn]] void Run(const Options& options) {
  std::unique_ptr<Clients> clients;
  if (options.system == "hiredis") {
    clients = std::make_unique<RedisClients>(options);
  } else {
    clients = std::make_unique<BelfryClients>(options);
  }
  const int64_t warm_up_pauses = PublishAlone(options, *clients, kWarmUpMessages, /*idle=*/false);
  const int64_t server_before = WakeUps(options.server_pid);
  const int64_t client_before = WakeUps(getpid());
  const int64_t pauses = PublishAlone(options, *clients, options.messages, options.idle);
  fmt::print("{{\"pauses\":{},\"client_wakeups\":{},\"broker_wakeups\":{}}}\n",
             warm_up_pauses + pauses, WakeUps(getpid()) - client_before - pauses,
             WakeUps(options.server_pid) - server_before);
  std::fflush(stdout);
  // Closing takes a varying number of instructions.
  std::_Exit(0);
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) {
  belfry::bench::Options options;
  CLI::App app("Messages that each travel alone", "belfry_counts_bench");
  app.add_option("CLIENT", options.system, "default or inline: the library's executor; or hiredis")
      ->required()
      ->check(CLI::IsMember({"default", "inline", "hiredis"}));
  app.add_option("--server", options.server, "HOST:PORT")->required();
  app.add_option("--server-pid", options.server_pid, "whose wake-ups are counted")->required();
  app.add_option("--subscribers", options.subscribers, "0: wait for each result (1)");
  app.add_option("--messages", options.messages, "after a warm-up (100)");
  app.add_option("--period-us", options.period_us, "from one message to the next (2000)")
      ->check(CLI::PositiveNumber);
  app.add_flag("--idle", options.idle, "after the warm-up, take as long but publish nothing");
  CLI11_PARSE(app, argc, argv);
  belfry::bench::Run(options);
}
