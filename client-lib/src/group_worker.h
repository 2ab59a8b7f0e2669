// SPDX-License-Identifier: Apache-2.0
//
// The consumer group member behind one call of Client::Work.
//
//     mailbox ─ deliveries ─▶ queue ─▶ handlers, on the executor ─▶ results ─▶ next request
//                               └─ past the deadline, asked for, or the worker stops ─▶ returned
//
// One request is in flight at a time, so results are batched while the network is busy. A request
// goes out at least once a second, which is how a node that takes over the group learns of the
// worker.
//
// Threads: Thread-safe. Ownership: by the Worker, and by its tasks on the executor.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "belfry/publish.h"
#include "belfry/subscription.h"
#include "client-lib/src/group_wire.h"
#include "client-lib/src/process_origin.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

class ClientCore;

class GroupWorker : public std::enable_shared_from_this<GroupWorker> {
 public:
  // A worker that serves requests passes `decline`, which fails a request that will not be started.
  GroupWorker(ClientCore& core, Membership membership, MessageHandler handler,
              MessageHandler decline = nullptr);
  void Begin();

  bool WaitUntilConfirmed(std::chrono::milliseconds timeout) const;
  Error error() const;
  // Starts no more handlers. The worker leaves the group when the running handlers have returned.
  void BeginStop();
  // Waits until the worker has left. Returns false on timeout. Returns at once inside a callback of
  // the client.
  bool AwaitStop(Instant until) const;
  // Waits until the broker has the results of the handlers that have returned. Does not need the
  // executor.
  bool AwaitResults(Instant until) const;
  // Ends the worker at once, without telling the broker.
  void End(const Error& why);
  bool forked() const { return origin_.forked(); }

 private:
  enum class Stage : uint8_t { kOpening, kJoining, kWorking, kStopping, kLeaving, kEnded };
  struct Task {
    uint64_t id;
    Message message;
    // Lives as long as the message.
    DeliveryDeadline* deadline;
    Instant sent;
  };

  // Returns a callback that calls `method` if the worker and its client still exist.
  template <class Method>
  auto Bound(Method method);

  void OpenMailbox(ClientCore& core);
  void OnMailboxOpen(ClientCore& core);
  void OnReply(ClientCore& core, const Message& carrier);
  void Refuse(ClientCore& core, const Error& why);
  // Runs `callback` on the executor, or `instead` if the worker stops first.
  void Call(ClientCore& core, std::function<void()> callback,
            std::function<void()> instead = nullptr);
  // Acknowledges the gaps once on_gap has returned.
  void ReportGaps(ClientCore& core, const std::vector<Gap>& gaps, uint64_t receipt);
  void AcknowledgeGaps(ClientCore& core, uint64_t receipt);
  void Confirm(ClientCore& core);
  void StartHandlers(ClientCore& core);
  void RunHandlers(ClientCore& core);
  std::optional<Task> NextTask(Instant now);
  void ReturnOverdue(Instant now) BELFRY_REQUIRES(mutex_);
  void Void(uint64_t receipt, Instant now) BELFRY_REQUIRES(mutex_);
  std::string Inventory(Instant now) BELFRY_REQUIRES(mutex_);
  // Returns all queued messages to the group, or declines them.
  void GiveBack();
  // Records a handler's result. Returns true if the results should be sent now.
  bool Finish(ClientCore& core, const Task& task, std::optional<std::string> failure, Instant began,
              Duration took);
  // Returns false if the application has stopped the worker since the callback was posted.
  bool BeginCallback();
  void OnCallbackOver(ClientCore& core);
  void Heartbeat(ClientCore& core);
  void SendRequest(ClientCore& core);
  void OnPublished(ClientCore& core, const PublishResult& outcome);
  // Reports a transient refusal, unless it repeats the previous one.
  void Notice(ClientCore& core, const Error& why);
  uint32_t Window() const BELFRY_REQUIRES(mutex_);

  const ProcessOrigin origin_;
  const std::weak_ptr<ClientCore> core_;
  const Membership membership_;
  const MessageHandler handler_;
  const MessageHandler decline_;

  mutable Mutex mutex_;
  mutable Condition changed_;
  Stage stage_ BELFRY_GUARDED_BY(mutex_) = Stage::kOpening;
  Error error_ BELFRY_GUARDED_BY(mutex_);
  std::string last_notice_ BELFRY_GUARDED_BY(mutex_);
  std::string mailbox_ BELFRY_GUARDED_BY(mutex_);
  Subscription subscription_ BELFRY_GUARDED_BY(mutex_);
  std::deque<Task> queue_ BELFRY_GUARDED_BY(mutex_);
  bool is_stopped_ BELFRY_GUARDED_BY(mutex_) = false;
  // `callbacks_` counts the executor tasks that have started, and `loops_` the RunHandlers tasks
  // that are posted or running. `running_` holds the messages whose handlers are running. A stop
  // waits only for started tasks, because its thread may be the executor's.
  uint32_t callbacks_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint32_t loops_ BELFRY_GUARDED_BY(mutex_) = 0;
  std::vector<Task> running_ BELFRY_GUARDED_BY(mutex_);
  // True while handlers must wait for on_confirmed.
  bool confirming_ BELFRY_GUARDED_BY(mutex_) = false;
  // The receipt of the last gaps that were passed to on_gap.
  uint64_t gaps_receipt_ BELFRY_GUARDED_BY(mutex_) = 0;
  WorkResults results_ BELFRY_GUARDED_BY(mutex_);
  // The results in the request that is in flight. Empty if no request is in flight.
  std::optional<WorkResults> sent_ BELFRY_GUARDED_BY(mutex_);
  // True if another request must follow as soon as the one in flight completes.
  bool request_due_ BELFRY_GUARDED_BY(mutex_) = false;
  RecentResults recent_results_ BELFRY_GUARDED_BY(mutex_);
  bool inventory_due_ BELFRY_GUARDED_BY(mutex_) = false;
  uint64_t handled_ BELFRY_GUARDED_BY(mutex_) = 0;
  Duration handler_time_ BELFRY_GUARDED_BY(mutex_){0};
};

}  // namespace belfry::client
