// SPDX-License-Identifier: Apache-2.0
//
// A worker of a group. Each message of the group's topics goes to one of its workers:
//
//   belfry::Worker billing = client->Work("billing", "orders.>", [](const belfry::Message& order) {
//     Charge(order);
//   });
//
// A message is done when the handler returns. If its topic has replay, the message comes again when
// the handler throws or misses the deadline, or when the worker dies. So a handler may get a
// message twice; Message::uid() recognises it, and Message::ExtendDeadline() gives a long handler
// more time. Live messages come at most once. The first worker creates the group.
//
// Destroying a Worker, or Stop, ends it: afterwards no handler runs, unless it is ended inside a
// callback of its client. It may outlive its Client.
// Threads: Thread-safe, but for the end and for moves. Callbacks run on the client's executor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "belfry/error.h"
#include "belfry/export.h"
#include "belfry/message.h"
#include "belfry/options_layout.h"
#include "belfry/start.h"

namespace belfry {

namespace client {
class GroupWorker;
}  // namespace client

// Settings that are given replace those of the group when the worker starts.
struct [[gnu::abi_tag("v5")]] GroupSettings {
  // A message that is not acknowledged within this time is redelivered. 30 s.
  std::optional<std::chrono::milliseconds> deadline{};
  // An older spelling of max_attempts.
  std::optional<uint32_t> tries{};
  // The pause before the second delivery attempt, which doubles with each further one. 1 s.
  std::optional<std::chrono::milliseconds> backoff{};
  // A topic with replay. belfry.dead.GROUP.
  std::optional<std::string> dead_letter{};
  // A message waits until those before it with the same topic and key are done.
  std::optional<bool> order_by_key{};
  // The group is deleted when it has had no worker for so long. 0, the default: never.
  std::optional<std::chrono::milliseconds> expire_after{};
  // Delivery attempts before a message goes to the dead-letter topic. 5; 0 means no limit.
  std::optional<uint32_t> max_attempts{};
};

// What Client::Work and Client::ServeInGroup take.
struct BELFRY_OPTIONS WorkOptions {
  // The settings of the group.
  GroupSettings settings{};
  // Where a new group begins: Earliest, Now, AtTime or Age.
  Start start = Start::Earliest();
  // An older spelling of concurrency.
  uint32_t parallel = 1;
  // How many more messages may wait in this process. By default as many as the handlers finish in
  // 50 ms, at most 1,000. Their deadlines run while they wait.
  std::optional<uint32_t> prefetch{};
  // The group has lost messages, for instance to retention. One of its workers gets this, at least
  // once.
  std::function<void(const Gap&)> on_gap{};
  // The worker has joined. Called once, before the first message.
  std::function<void()> on_confirmed{};
  // The worker has ended, because the broker refuses it: kBadGroup, kPermissionDenied. Null:
  // ClientOptions::on_notice gets the error, as it gets temporary refusals.
  std::function<void(const Error&)> on_refused{};
  // How many handlers may run at once, 1 to 1024; by default 1. The executor needs as many threads.
  std::optional<uint32_t> concurrency{};
  // For the library; leave it as it is.
  OptionsLayout<WorkOptions> layout{};
};

// A member of a consumer group, which leaves with this object.
class BELFRY_API Worker {
 public:
  // An empty one, to be assigned to.
  Worker();
  // Made by Client::Work.
  explicit Worker(std::shared_ptr<client::GroupWorker> worker);
  // Takes over the other worker.
  Worker(Worker&& other) noexcept;
  // Stops this worker, and takes over the other.
  Worker& operator=(Worker&& other) noexcept;
  // Calls Stop.
  ~Worker();

  // Waits until the worker has joined. False: it has ended (see error()), or the time is over.
  bool WaitUntilConfirmed(std::chrono::milliseconds timeout) const;
  // Why the worker has ended.
  Error error() const;
  // Waits for the handlers that run, reports their results, and gives the other messages back.
  void Stop();

 private:
  std::shared_ptr<client::GroupWorker> worker_;
};

}  // namespace belfry
