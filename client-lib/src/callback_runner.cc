// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/callback_runner.h"

#include <algorithm>
#include <utility>

#include "common/no_cancellation.h"

namespace belfry::client {

thread_local const CallbackRunner::Scope* CallbackRunner::innermost_ = nullptr;
thread_local CallbackRunner::Handling* CallbackRunner::innermost_handling_ = nullptr;

CallbackRunner::Scope::Scope(CallbackRunner* runner, bool running)
    : runner_(runner), running_(running), outer_(std::exchange(innermost_, this)) {
  if (!running_) return;
  runner_->running_.fetch_add(1, std::memory_order_relaxed);
  runner_->has_begun_.store(true, std::memory_order_relaxed);
}

CallbackRunner::Scope::~Scope() {
  if (running_) runner_->running_.fetch_sub(1, std::memory_order_relaxed);
  innermost_ = outer_;
}

CallbackRunner::Handling::Handling(CallbackRunner& runner, const void* owner)
    : runner_(runner), owner_(owner), outer_(std::exchange(innermost_handling_, this)) {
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
    if (runner_ != nullptr) End();
  }
  Posted(const Posted&) = delete;
  Posted& operator=(const Posted&) = delete;

  void Run() {
    if (is_taken_.exchange(true)) return;
    const NoCancellation no_cancellation;
    const Scope scope(runner_.get(), /*running=*/true);
    task_.RunOnce();
  }
  // Leaves a shell that holds nothing of the client, however long the executor keeps it.
  void Abandon() {
    if (!is_taken_.exchange(true)) End();
  }

 private:
  void End() {
    task_ = {};
    std::exchange(runner_, nullptr)->Release();
  }

  std::shared_ptr<CallbackRunner> runner_;
  Task task_;
  std::atomic<bool> is_taken_{false};
};

CallbackRunner::CallbackRunner(std::shared_ptr<Executor> executor)
    : executor_(std::move(executor)), pool_(AsThreadPool(executor_)), is_inline_(IsInline(executor_)) {}

// Counted until the executor has returned, too: the task may be done before that, and the
// application may then destroy the executor's threads or context.
void CallbackRunner::Submit(Task task) {
  if (is_inline_ && !InsideInlineTask()) {
    Posted posted(shared_from_this(), std::move(task));
    const Scope scope(this, /*running=*/false);
    return executor_->Post([&posted] { posted.Run(); });
  }
  const auto posted = std::make_shared<Posted>(shared_from_this(), std::move(task));
  if (!Remember(posted)) return;
  const Scope scope(this, /*running=*/false);
  executor_->Post([running = posted]() mutable { std::exchange(running, nullptr)->Run(); });
  if (retry_later_ && pool_ != nullptr && pool_->is_short_of_threads()) retry_later_();
}

bool CallbackRunner::Remember(const std::shared_ptr<Posted>& posted) {
  const MutexLock lock(mutex_);
  if (is_abandoned_) return false;
  if (posted_.size() == posted_.capacity()) {
    std::erase_if(posted_, [](const auto& known) { return known.expired(); });
    posted_.reserve(2 * posted_.size());
  }
  posted_.push_back(posted);
  return true;
}

void CallbackRunner::Abandon() {
  std::vector<std::weak_ptr<Posted>> all;
  {
    const MutexLock lock(mutex_);
    is_abandoned_ = true;
    all.swap(posted_);
  }
  for (const auto& known : all) {
    if (const auto posted = known.lock()) posted->Abandon();
  }
}

void CallbackRunner::StartMissingThread() {
  if (pool_ == nullptr) return;
  pool_->StartMissingThread();
  if (retry_later_ && pool_->is_short_of_threads()) retry_later_();
}

void CallbackRunner::Lower(std::atomic<size_t>& count, size_t by) {
  if (count.fetch_sub(by) != by || waiters_.load() == 0) return;
  const MutexLock lock(mutex_);
  idle_.notify_all();
}

size_t CallbackRunner::RunningHere() const {
  size_t count = 0;
  for (const Scope* scope = innermost_; scope != nullptr; scope = scope->outer_) {
    if (scope->running_ && scope->runner_ == this) ++count;
  }
  return count;
}

bool CallbackRunner::Inside() const { return RunningHere() > 0; }

bool CallbackRunner::IsHandling(const void* owner) {
  for (const Handling* one = innermost_handling_; one != nullptr; one = one->outer_) {
    if (one->owner_ == owner) return true;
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

CallbackRunner::Progress::Waited CallbackRunner::Progress::Await(
    Deadline until, const std::function<bool(Deadline)>& wait) {
  constexpr std::chrono::milliseconds kLookEvery{50};
  // The time between two waits does not count, but a stall that was found is not waited for again.
  if (advanced_at_ != Deadline()) advanced_at_ = std::chrono::steady_clock::now();
  for (Deadline next = std::chrono::steady_clock::now(); !wait(std::min(until, next));) {
    next = std::chrono::steady_clock::now();
    if (next >= until) return Waited::kLate;
    if (IsStalled()) return Waited::kStalled;
    next += kLookEvery;
  }
  return Waited::kDone;
}

CallbackRunner::Progress::Waited CallbackRunner::Progress::AwaitIdle(Deadline until) {
  return Await(until, [this](Deadline next) { return runner_.WaitUntilIdle(next); });
}

bool CallbackRunner::Progress::IsStalled() {
  // Long enough for an application's executor that is busy with tasks of its own.
  constexpr std::chrono::seconds kStall{1};
  ThreadPool* const pool = runner_.pool_;
  const size_t own = runner_.RunningHere();
  if (own > 0 && pool != nullptr && pool->threads_max() == 1) return true;
  if (pool != nullptr) pool->StartMissingThread();
  const bool has_begun = runner_.has_begun_.exchange(false);
  const Deadline now = std::chrono::steady_clock::now();
  const bool may_pause = is_patient_ && runner_.closed_by_.load() == std::thread::id();
  if (may_pause || has_begun || runner_.running_ > own ||
      (pool != nullptr && pool->HasAdvanced(&begun_in_pool_))) {
    advanced_at_ = now;
  }
  if (now - advanced_at_ >= kStall) advanced_at_ = Deadline();
  return advanced_at_ == Deadline();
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

std::shared_ptr<void> CallbackRunner::BeginOperation() {
  operations_.fetch_add(1);
  return {this, [weak = weak_from_this()](void* /*unowned*/) {
            if (const auto runner = weak.lock()) runner->Lower(runner->operations_, 1);
          }};
}

bool CallbackRunner::AwaitOperations(std::chrono::steady_clock::time_point deadline) {
  return AwaitZero(operations_, deadline);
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
