// SPDX-License-Identifier: Apache-2.0
//
// How a client ends: Drain, Close, and the destructor's wait.
#include <algorithm>
#include <future>
#include <utility>

#include "client-lib/src/client_core.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/group_worker.h"
#include "client-lib/src/held_values.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/network_loop.h"
#include "client-lib/src/requests.h"

namespace belfry::client {
namespace {

using Waited = CallbackRunner::Progress::Waited;

thread_local bool is_drain_thread = false;

Duration TimeLeft(Instant until) {
  return std::max(until - std::chrono::steady_clock::now(), Duration(0));
}

std::chrono::milliseconds MillisecondsLeft(Instant until) {
  return std::chrono::ceil<std::chrono::milliseconds>(TimeLeft(until));
}

}  // namespace

bool ClientCore::Drain(std::chrono::milliseconds timeout, HandOver hand_over) {
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  const bool workers_stopped = StopWorkers(until);
  const bool servers_stopped = serving_.Stop(until);
  CallbackRunner::Progress progress(*runner_, /*is_patient=*/is_drain_thread);
  const bool handlers_ended = StopSubscriptions(until, progress);
  // Leave half of the remaining time for leases and publishes.
  const Instant answered_by = until - TimeLeft(until) / 2;
  const bool is_answered = AwaitReplies(answered_by) && AwaitOperations(answered_by, progress);
  const bool stopped =
      AwaitResults(until) && is_answered && handlers_ended && servers_stopped && workers_stopped;
  const bool in_time = ReleaseHeldValues(until, hand_over, progress) && stopped;
  runner_->OnClosing();
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.Drain(&work.effects);
    Collect(&work);
    changed_.notify_all();
  }
  Perform(work);
  const bool flushed = Flush(MillisecondsLeft(until));
  Close();
  return in_time && flushed;
}

void ClientCore::AddDrainThread(std::future<void> has_ended) {
  const MutexLock lock(mutex_);
  drain_threads_.push_back(std::move(has_ended));
}

void ClientCore::EnterDrainThread() { is_drain_thread = true; }

void ClientCore::Close(std::chrono::milliseconds linger) {
  runner_->OnClosing();
  // Close these parts first, so that AwaitEnd waits for the tasks that they post to the executor.
  requests().Close();
  held_values().Close();
  for (const auto& worker : Workers()) worker->End(MakeError(ErrorCode::kClientClosed));
  serving_.Stop(std::chrono::steady_clock::now());
  // Long enough to write the replies, but only a short delay if the node is unresponsive.
  constexpr std::chrono::milliseconds kLastRepliesWait{250};
  if (linger.count() > 0) {
    // No handler begins while its client is being destroyed.
    fanout_.Close();
    Linger(linger);
  } else if (serving_.TakeDeclined()) {
    Flush(kLastRepliesWait);
  }
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.Close(clock_->Now(), &work.effects);
    Collect(&work);
    changed_.notify_all();
  }
  Perform(work);
  fanout_.Close();
  if (saver_ != nullptr) saver_->Stop();
}

void ClientCore::Linger(std::chrono::milliseconds time) {
  // The loop cannot write while its own thread waits.
  if (std::ranges::any_of(loops_, &NetworkLoop::InThread)) return;
  MutexLock lock(mutex_);
  const uint64_t last = machine_.publishes().last_id();
  Await(lock, time, [&]() BELFRY_REQUIRES(mutex_) {
    return !machine_.may_send_soon() || machine_.publishes().SettledThrough(last);
  });
}

void ClientCore::AwaitEnd() {
  // Waiting could deadlock: this thread, or another client's task on the same executor, may block
  // this client's tasks.
  if (runner_->InsideExecutor() || std::ranges::any_of(Runners(), &CallbackRunner::Inside)) return;
  if (timer_ != nullptr && timer_->InThread()) return;
  LoopRunner::BeforeWait();
  std::vector<std::future<void>> drain_threads;
  {
    MutexLock lock(mutex_);
    while (!machine_.over()) changed_.wait(lock);
    if (!is_drain_thread) drain_threads.swap(drain_threads_);
  }
  // Drain threads post their results to an executor that the application may destroy next.
  for (const std::future<void>& has_ended : drain_threads) has_ended.wait();
  if (timer_ != nullptr) timer_->Join();
  for (CallbackRunner* const runner : Runners()) {
    if (CallbackRunner::Progress(*runner).AwaitIdle(Instant::max()) == Waited::kDone) continue;
    runner->Abandon();
    // A task may have started just before Abandon.
    CallbackRunner::Progress(*runner).AwaitIdle(Instant::max());
  }
  // Save the progress of the last handlers, too.
  if (saver_ != nullptr) saver_->Finish();
  // A loop whose own thread drops the last reference is not joined, and would still run while
  // the process exits.
  for (const auto& loop : loops_) loop->AwaitTurn();
}

bool ClientCore::StopWorkers(Instant until) {
  refuses_workers_ = true;
  const auto workers = Workers();
  for (const auto& worker : workers) worker->BeginStop();
  bool in_time = true;
  for (const auto& worker : workers) in_time = worker->AwaitStop(until) && in_time;
  return in_time;
}

bool ClientCore::StopSubscriptions(Instant until, CallbackRunner::Progress& progress) {
  refuses_subscriptions_ = true;
  auto finishing = fanout_.All();
  // The library's own subscriptions stay, so that a running handler still gets its replies.
  std::erase_if(finishing, [this](const auto& local) {
    return !local->RunsOn(*runner_) || !local->BeginFinish();
  });
  // A handler that is stuck must not cost the other subscriptions their positions.
  if (saver_ != nullptr) saver_->SaveSoon();
  LoopRunner::BeforeWait();
  const auto await_all = [&finishing](Instant next) {
    return std::ranges::all_of(finishing,
                               [next](const auto& one) { return one->AwaitFinish(next); });
  };
  // Leave half of the remaining time for handlers that are still running, and for positions, leases
  // and publishes.
  progress.Await(until - TimeLeft(until) / 2, await_all);
  for (const auto& local : finishing) local->Silence();
  // Wait for the gaps that report the live messages that Silence has dropped.
  progress.Await(until, await_all);
  // This also waits for the handlers of subscriptions and workers that ended earlier.
  const bool in_time = runner_->AwaitHandlers(until) &&
                       std::ranges::none_of(finishing, &LocalSubscription::has_unfinished);
  return (saver_ == nullptr || saver_->SaveBy(until)) && in_time;
}

bool ClientCore::AwaitResults(Instant until) {
  bool in_time = true;
  for (const auto& worker : Workers()) in_time = worker->AwaitResults(until) && in_time;
  return in_time;
}

bool ClientCore::AwaitReplies(Instant until) {
  const auto idle = std::make_shared<std::promise<void>>();
  const std::future<void> is_idle = idle->get_future();
  requests().WhenIdle([idle] { idle->set_value(); });
  return is_idle.wait_until(until) == std::future_status::ready;
}

bool ClientCore::AwaitOperations(Instant until, CallbackRunner::Progress& progress) {
  // Any other thread may be the one that the completion handlers need.
  if (!is_drain_thread) return true;
  // A coroutine that a callback has spawned may be queued on the executor. This task follows it.
  runner_->Post([] {}, runner_->BeginOperation());
  const auto await = [this](Instant next) { return runner_->AwaitOperations(next); };
  return progress.Await(until, await) == Waited::kDone;
}

bool ClientCore::StopLeases(Instant until, CallbackRunner::Progress& progress) {
  // Reserve some time for releasing the leases.
  const Instant stop_by = until - std::min<Duration>(TimeLeft(until) / 4, std::chrono::seconds(1));
  using Holders = std::vector<HeldValues::ClaimPointer>;
  const auto ended = std::make_shared<std::promise<Holders>>();
  std::future<Holders> all_ended = ended->get_future();
  held_values().EndLeases([ended](Holders all) { ended->set_value(std::move(all)); });
  if (all_ended.wait_until(until) != std::future_status::ready) return false;
  const Holders holders = all_ended.get();
  bool in_time = true;
  for (const auto& holder : holders) {
    const auto await = [&holder](Instant next) { return holder->AwaitLoss(next); };
    const bool has_stopped = holder->wanted().options.on_lost_at_once
                                 ? await(stop_by)
                                 : progress.Await(stop_by, await) == Waited::kDone;
    in_time = has_stopped && in_time;
  }
  in_time = AwaitOperations(stop_by, progress) && in_time;
  // Flush, so that the next holders see what was written under the leases.
  Flush(MillisecondsLeft(stop_by));
  return in_time;
}

bool ClientCore::ReleaseHeldValues(Instant until, HandOver hand_over,
                                   CallbackRunner::Progress& progress) {
  bool in_time = true;
  if (held_values().has_leases()) {
    // The next holder of a lease must not start until all callbacks have finished.
    const bool is_idle = runner_->InsideExecutor() ? runner_->AwaitHandlers(until)
                                                   : progress.AwaitIdle(until) != Waited::kLate;
    if (!is_idle) return false;
    in_time = StopLeases(until, progress);
  }
  const auto released = std::make_shared<std::promise<void>>();
  const std::future<void> all_released = released->get_future();
  held_values().Drain(hand_over, [released] { released->set_value(); });
  return all_released.wait_until(until) == std::future_status::ready && in_time;
}

}  // namespace belfry::client
