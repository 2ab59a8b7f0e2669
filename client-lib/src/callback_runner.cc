// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/callback_runner.h"

#include <utility>

#include "client-lib/src/thread_pool.h"

namespace belfry::client {

thread_local const CallbackRunner::Scope* CallbackRunner::innermost_ = nullptr;

CallbackRunner::Scope::Scope(const CallbackRunner* runner, bool running)
    : runner_(runner), running_(running), outer_(std::exchange(innermost_, this)) {}

CallbackRunner::Scope::~Scope() { innermost_ = outer_; }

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

void CallbackRunner::Release() {
  if (outstanding_.fetch_sub(1) != 1 || waiters_.load() == 0) return;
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

bool CallbackRunner::WaitUntilIdle(std::chrono::steady_clock::time_point deadline) {
  MutexLock lock(mutex_);
  ++waiters_;
  bool idle = outstanding_ == 0;
  for (bool over = false; !idle && !over; idle = outstanding_ == 0) {
    over = idle_.wait_until(lock, deadline) == std::cv_status::timeout;
  }
  --waiters_;
  return idle;
}

void CallbackRunner::WaitUntilIdle() {
  WaitUntilIdle(std::chrono::steady_clock::time_point::max());
}

}  // namespace belfry::client
