// SPDX-License-Identifier: Apache-2.0
//
// fleet_app NAME NODE SERVICE: the fleet's application with the C++ library (README.md).
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/belfry.h"

namespace belfry {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kPatience{30};
constexpr std::chrono::milliseconds kSlow{60};

void Report(std::string_view event, std::string_view text = {}) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  std::cout << Clock::now().time_since_epoch() / std::chrono::microseconds(1) << ' ' << event << ' '
            << text << std::endl;
}

void Failed(const Error& error) { Report("failed", error.text); }
void Lost(const Gap& gap) { Report("gap", gap.count ? std::to_string(*gap.count) : "unknown"); }

void Expect(bool is_right, const std::string& call, const Error& error) {
  if (!is_right) Report("failed", call + ": " + (error.ok() ? "a wrong result" : error.text));
}

std::string Receive(const Message& message) {
  std::string payload(message.payload());
  Report("got", payload);
  if (std::stoi(payload.substr(payload.rfind(' '))) % 250 == 1) {
    const Clock::time_point computed_at = Clock::now() + kSlow;
    while (Clock::now() < computed_at) continue;
  }
  return payload;
}

class Application {
 public:
  Application(std::string name, const std::string& node, std::string service)
      : name_(std::move(name)), service_(std::move(service)) {
    ClientOptions options;
    options.endpoints = {node};
    options.position_store = std::make_shared<TopicPositionStore>("state.positions", options);
    options.client_id = name_;
    options.on_notice = Failed;
    // Each long job keeps a thread.
    options.handler_threads = 6;
    client_ = Client::Create(options);
  }

  void Start() {
    lease_ = client_->Acquire(
        "state.leases", name_, [](uint64_t) {}, Failed);
    SubscribeOptions options;
    options.on_gap = Lost;
    options.on_refused = Failed;
    subscriptions_.push_back(client_->Subscribe(Wildcard("live.*"), Receive, options));
    subscriptions_.push_back(client_->Serve(Literal("echo." + name_), Receive, options));
    options.name = name_;
    options.start = Start::Earliest();
    subscriptions_.push_back(client_->Subscribe(Literal("log.events"), Receive, options));
    worker_ = client_->Work("workers", "log.jobs", [this](const Message& job) { Work(job); },
                            {.settings = {.deadline = std::chrono::hours(1), .order_by_key = true},
                             .on_gap = Lost,
                             .on_refused = Failed,
                             .concurrency = 4});
    bool is_ready = lease_.WaitUntilHeld(kPatience) && worker_.WaitUntilConfirmed(kPatience);
    for (Subscription& each : subscriptions_) is_ready &= each.WaitUntilConfirmed(kPatience);
    if (!is_ready) Report("failed", "the start has timed out");
  }

  void Run(const std::string& command) {
    if (command.starts_with("round ")) {
      Round(std::stoi(command.substr(command.find(' '))));
    } else if (command == "hold") {
      Publish("log.jobs", "long", AckLevel::kStored, "long " + name_);
    } else if (command == "release") {
      ++releases_;
      releases_.notify_all();
    }
    for (std::future<PublishResult>& publish : std::exchange(publishes_, {})) {
      const PublishResult result = publish.get();
      Expect(result.ok(), "publish", result.error);
    }
  }

 private:
  std::string Next(const std::string& stream) {
    std::string payload = stream + " " + name_ + " " + std::to_string(numbers_[stream]++);
    Report("sent", payload);
    return payload;
  }

  void Publish(std::string_view topic, const std::string& stream, AckLevel ack,
               std::string key = {}) {
    PublishOptions options;
    options.ack = ack;
    options.key = std::move(key);
    publishes_.push_back(client_->Publish(topic, Next(stream), options));
  }

  void Round(int count) {
    for (int at = 0; at < count; ++at) {
      Publish(at % 2 == 0 ? "live.0" : "live.1", "live", AckLevel::kAccepted);
    }
    for (int at = 0; at < count / 10; ++at) {
      Publish("log.events", "stored", AckLevel::kStored);
      Publish("log.jobs", "job", AckLevel::kStored, name_);
    }
    UseValues();
    const std::string payload = Next("request");
    const Replies replies =
        client_->Request("echo." + service_, payload, {.timeout = kPatience}).get();
    Expect(replies.ok() && replies.messages.at(0).payload() == payload, "request", replies.error);
  }

  void UseValues() {
    const int number = ++numbers_["value"];
    const PublishResult put = client_->Put("state.values", name_, std::to_string(number)).get();
    Expect(put.ok(), "put", put.error);
    Error error;
    const std::optional<Message> value = client_->Get("state.values", name_, &error);
    Expect(value && value->payload() == std::to_string(number), "get", error);
    const AddResult added = client_->Add("state.counters", name_, 1).get();
    Expect(added.sum == number, "add", added.error);
  }

  void Work(const Message& job) {
    const int releases = releases_;
    if (Receive(job).starts_with("long")) releases_.wait(releases);
  }

  const std::string name_;
  const std::string service_;
  std::map<std::string, int> numbers_;
  std::atomic<int> releases_{0};
  std::unique_ptr<Client> client_;
  std::vector<std::future<PublishResult>> publishes_;
  Hold lease_;
  std::vector<Subscription> subscriptions_;
  Worker worker_;
};

}  // namespace
}  // namespace belfry

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  belfry::Application application(argv[1], argv[2], argv[3]);
  application.Start();
  belfry::Report("done");
  for (std::string command; std::getline(std::cin, command); belfry::Report("done")) {
    application.Run(command);
  }
  // The destructors would wait for long jobs.
  std::_Exit(0);
}
