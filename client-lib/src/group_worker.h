// SPDX-License-Identifier: Apache-2.0
//
// One call of Client::Work.
//
//     mailbox ─ deliveries ─▶ queue ─▶ handlers, on the executor ─▶ results ─▶ next request
//                               └─ past the deadline, asked for, or the worker stops ─▶ returned
//
// One request is under way at a time, so results gather while the network is busy. A request goes
// out at least once a second; that is how a node that takes the group over learns of the worker.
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
  // `decline`, of a worker that serves requests, fails one that will not be started.
  GroupWorker(ClientCore& core, Membership membership, MessageHandler handler,
              MessageHandler decline = nullptr);
  void Begin();

  bool WaitUntilConfirmed(std::chrono::milliseconds timeout) const;
  Error error() const;
  // No further handler begins. The worker leaves when the others have returned.
  void BeginStop();
  // False: the time was over first. Returns at once inside a callback of its client.
  bool AwaitStop(Instant until) const;
  // Waits until the broker has the results of the handlers that have returned. It needs no
  // executor.
  bool AwaitResults(Instant until) const;
  // At once, without telling the broker.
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

  // A callback that calls `method` if the worker and its client are still there.
  template <class Method>
  auto Bound(Method method);

  void OpenMailbox(ClientCore& core);
  void OnMailboxOpen(ClientCore& core);
  void OnReply(ClientCore& core, const Message& carrier);
  void Refuse(ClientCore& core, const Error& why);
  // Runs code of the application on the executor, or `instead` if the worker stops before.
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
  // Empties the queue.
  void GiveBack();
  // True: the results are to be sent now.
  bool Finish(ClientCore& core, const Task& task, std::optional<std::string> failure, Instant began,
              Duration took);
  // False: the application has stopped the worker since the callback was posted.
  bool BeginCallback();
  void OnCallbackOver(ClientCore& core);
  void Heartbeat(ClientCore& core);
  void SendRequest(ClientCore& core);
  void OnPublished(ClientCore& core, const PublishOutcome& outcome);
  // Reports a refusal that may pass, unless it is the same as the last one.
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
  // Tasks on the executor: those that have begun, and those for handlers. And the handlers that run
  // now. A stop waits only for tasks that have begun, because its thread may be the executor's.
  uint32_t callbacks_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint32_t loops_ BELFRY_GUARDED_BY(mutex_) = 0;
  std::vector<Task> running_ BELFRY_GUARDED_BY(mutex_);
  // Handlers wait for on_confirmed.
  bool confirming_ BELFRY_GUARDED_BY(mutex_) = false;
  // Of the last gaps that on_gap got.
  uint64_t gaps_receipt_ BELFRY_GUARDED_BY(mutex_) = 0;
  WorkResults results_ BELFRY_GUARDED_BY(mutex_);
  // Those of the request that is under way. None: there is no such request.
  std::optional<WorkResults> sent_ BELFRY_GUARDED_BY(mutex_);
  // Another request is to follow that one at once.
  bool request_due_ BELFRY_GUARDED_BY(mutex_) = false;
  RecentResults recent_results_ BELFRY_GUARDED_BY(mutex_);
  bool inventory_due_ BELFRY_GUARDED_BY(mutex_) = false;
  uint64_t handled_ BELFRY_GUARDED_BY(mutex_) = 0;
  Duration handler_time_ BELFRY_GUARDED_BY(mutex_){0};
};

}  // namespace belfry::client
