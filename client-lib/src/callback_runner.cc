// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/callback_runner.h"

#include <algorithm>
#include <utility>

#include "client-lib/src/thread_pool.h"

namespace belfry::client {

thread_local const CallbackRunner::Scope* CallbackRunner::innermost_ = nullptr;
thread_local CallbackRunner::Handling* CallbackRunner::innermost_handling_ = nullptr;

CallbackRunner::Scope::Scope(CallbackRunner* runner, bool running)
    : runner_(runner), running_(running), outer_(std::exchange(innermost_, this)) {
  if (running_) runner_->running_.fetch_add(1, std::memory_order_relaxed);
}

CallbackRunner::Scope::~Scope() {
  if (running_) runner_->running_.fetch_sub(1, std::memory_order_relaxed);
  innermost_ = outer_;
}

CallbackRunner::Handling::Handling(CallbackRunner& runner)
    : runner_(runner), outer_(std::exchange(innermost_handling_, this)) {
  runner_.handling_.fetch_add(1);
}

CallbackRunner::Handling::~Handling() {
  innermost_handling_ = outer_;
  runner_.Lower(runner_.handling_, 1);
}

bool CallbackRunner::Handling::is_cut_off() const {
  if (!has_used_client_) return false;
  const std::thread::id closer = runner_.closed_by_;
  return closer != std::thread::id() && closer != std::this_thread::get_id();
}

// A task, which is counted as long as this lives.
class CallbackRunner::Posted {
 public:
  Posted(std::shared_ptr<CallbackRunner> runner, Task task)
      : runner_(std::move(runner)), task_(std::move(task)) {
    runner_->Retain();
  }
  ~Posted() {
    task_ = {};
    runner_->Release();
  }
  Posted(const Posted&) = delete;
  Posted& operator=(const Posted&) = delete;

  void Run() {
    const Scope scope(runner_.get(), /*running=*/true);
    task_.RunOnce();
  }

 private:
  const std::shared_ptr<CallbackRunner> runner_;
  Task task_;
};

CallbackRunner::CallbackRunner(std::shared_ptr<Executor> executor)
    : executor_(std::move(executor)), is_inline_(IsInline(*executor_)) {}

// Counted until the executor has returned, too: the task may be done before that, and the
// application may then destroy the executor's threads or context.
void CallbackRunner::Submit(Task task) {
  if (is_inline_ && !InsideInlineTask()) {
    Posted posted(shared_from_this(), std::move(task));
    const Scope scope(this, /*running=*/false);
    return executor_->Post([&posted] { posted.Run(); });
  }
  const auto posted = std::make_shared<Posted>(shared_from_this(), std::move(task));
  const Scope scope(this, /*running=*/false);
  executor_->Post([running = posted]() mutable { std::exchange(running, nullptr)->Run(); });
}

void CallbackRunner::Lower(std::atomic<size_t>& count, size_t by) {
  if (count.fetch_sub(by) != by || waiters_.load() == 0) return;
  const MutexLock lock(mutex_);
  idle_.notify_all();
}

bool CallbackRunner::Inside() const {
  for (const Scope* scope = innermost_; scope != nullptr; scope = scope->outer_) {
    if (scope->running_ && scope->runner_ == this) return true;
  }
  return false;
}

bool CallbackRunner::InsideExecutor() const {
  for (const Scope* scope = innermost_; scope != nullptr; scope = scope->outer_) {
    if (scope->runner_->executor_ == executor_) return true;
  }
  return false;
}

bool CallbackRunner::AwaitZero(const std::atomic<size_t>& count,
                               std::chrono::steady_clock::time_point deadline) {
  MutexLock lock(mutex_);
  ++waiters_;
  bool idle = count == 0;
  for (bool over = false; !idle && !over; idle = count == 0) {
    over = idle_.wait_until(lock, deadline) == std::cv_status::timeout;
  }
  --waiters_;
  return idle;
}

bool CallbackRunner::WaitUntilIdle(std::chrono::steady_clock::time_point deadline) {
  return AwaitZero(outstanding_, deadline);
}

bool CallbackRunner::WaitUntilIdleOrStalled(std::chrono::steady_clock::time_point deadline) {
  constexpr std::chrono::milliseconds kStall{100};
  while (!WaitUntilIdle(std::min(deadline, std::chrono::steady_clock::now() + kStall))) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    if (running_ == 0) break;
  }
  return true;
}

CallbackRunner::Waiting::Waiting(CallbackRunner& runner) : runner_(runner) {
  for (const Handling* one = innermost_handling_; one != nullptr; one = one->outer_) {
    if (&one->runner_ == &runner_) ++own_;
  }
  runner_.Lower(runner_.handling_, own_);
}

bool CallbackRunner::AwaitHandlers(std::chrono::steady_clock::time_point deadline) {
  const Waiting waiting(*this);
  return AwaitZero(handling_, deadline);
}

void CallbackRunner::OnUse() const {
  for (Handling* one = innermost_handling_; one != nullptr; one = one->outer_) {
    if (&one->runner_ == this) one->has_used_client_ = true;
  }
}

void CallbackRunner::OnClosing() {
  std::thread::id nobody;
  closed_by_.compare_exchange_strong(nobody, std::this_thread::get_id());
}

void CallbackRunner::WaitUntilIdle() {
  WaitUntilIdle(std::chrono::steady_clock::time_point::max());
}

}  // namespace belfry::client
