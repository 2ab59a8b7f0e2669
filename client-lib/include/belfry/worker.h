// SPDX-License-Identifier: Apache-2.0
//
// A worker in a consumer group. Each message of the group's topics goes to one of its workers:
//
//   belfry::Worker billing = client->Work("billing", "orders.>", [](const belfry::Message& order) {
//     Charge(order);
//   });
//
// A message is acknowledged when the handler returns. A message of a replay topic is redelivered if
// the handler throws or misses the deadline, or if the worker dies. So a handler may get a message
// twice; Message::uid() identifies duplicates, and Message::ExtendDeadline() gives a slow handler
// more time. Live messages are delivered at most once. The first worker creates the group.
//
// Stop and the destructor end a Worker. Afterwards no handler runs, unless the worker was ended
// inside a callback of its client. A Worker may outlive its Client.
// Threads: Thread-safe, except for ending and moving. Callbacks run on the client's executor.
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
#include "belfry/start.h"

namespace belfry {

namespace client {
class GroupWorker;
}  // namespace client

// The settings of a consumer group. Each field that is set replaces the group's setting when the
// worker starts.
struct GroupSettings {
  // A message that is not acknowledged within this time is redelivered. Default: 30 s.
  std::optional<std::chrono::milliseconds> deadline{};
  // The delay before the second delivery attempt, which doubles with each further attempt. Default:
  // 1 s.
  std::optional<std::chrono::milliseconds> backoff{};
  // The dead-letter topic, which must be a replay topic. Default: belfry.dead.GROUP.
  std::optional<std::string> dead_letter{};
  // If true, a message waits until earlier messages with the same topic and key are acknowledged.
  std::optional<bool> order_by_key{};
  // The group is deleted when it has had no worker for this long. The default, 0, means never.
  std::optional<std::chrono::milliseconds> expire_after{};
  // Delivery attempts before a message goes to the dead-letter topic. Default: 5; 0 means no limit.
  std::optional<uint32_t> max_attempts{};
};

// Options for Client::Work and Client::ServeInGroup.
struct WorkOptions {
  // The settings of the group.
  GroupSettings settings{};
  // Where a new group begins: Earliest, Now, AtTime or Age.
  Start start = Start::Earliest();
  // The maximum number of messages that wait for a handler in this process. The default is as many
  // as the handlers finish in 50 ms, up to 1,000. Deadlines run while messages wait.
  std::optional<uint32_t> prefetch{};
  // Called when the group has lost messages, for instance to retention. Each gap is reported at
  // least once, to one of the group's workers.
  std::function<void(const Gap&)> on_gap{};
  // Called once when the worker has joined, before the first message.
  std::function<void()> on_confirmed{};
  // Called when the worker ends because the broker refuses it: kBadGroup or kPermissionDenied. If
  // this is null, ClientOptions::on_notice gets the error. Temporary refusals always go to
  // on_notice.
  std::function<void(const Error&)> on_refused{};
  // How many handlers may run at once, 1 to 1024. The executor needs as many threads.
  uint32_t concurrency = 1;
};

// A member of a consumer group, which leaves with this object.
class BELFRY_API Worker {
 public:
  // Creates an empty worker, to be assigned to.
  Worker();
  // Used by Client::Work.
  explicit Worker(std::shared_ptr<client::GroupWorker> worker);
  // Takes over the other worker.
  Worker(Worker&& other) noexcept;
  // Stops this worker, and takes over the other.
  Worker& operator=(Worker&& other) noexcept;
  // Calls Stop.
  ~Worker();

  // Waits until the worker has joined. Returns false on timeout, or if the worker has ended (see
  // error()).
  bool WaitUntilConfirmed(std::chrono::milliseconds timeout) const;
  // Returns the error that ended the worker.
  Error error() const;
  // Waits for the running handlers, reports their results, and returns the other messages to the
  // group.
  void Stop();

 private:
  std::shared_ptr<client::GroupWorker> worker_;
};

}  // namespace belfry
