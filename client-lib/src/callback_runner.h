// SPDX-License-Identifier: Apache-2.0
//
// The one door through which the application's code is called: posts tasks to the executor, counts
// those that are posted or running, and knows whether the calling thread is inside one.
//
// Lifecycle: shared by everything of one client that calls back; outlives the Client if tasks are
// left.
// Threads: Thread-safe. A task that the executor destroys unrun counts as done.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "belfry/executor.h"
#include "client-lib/src/thread_pool.h"
#include "common/mutex.h"

namespace belfry::client {

class CallbackRunner : public std::enable_shared_from_this<CallbackRunner> {
 public:
  explicit CallbackRunner(std::shared_ptr<Executor> executor);
  virtual ~CallbackRunner() = default;
  CallbackRunner(const CallbackRunner&) = delete;
  CallbackRunner& operator=(const CallbackRunner&) = delete;

  // `owner` lives until the task has run. A task that captures only two pointers or numbers needs
  // no allocation.
  void Post(std::function<void()> task, std::shared_ptr<void> owner = nullptr) {
    Submit({std::move(task), std::move(owner)});
  }
  // A queue is filling up: tasks that are posted must not wait until the connection has been read.
  virtual void Hurry() {}
  // A task that is posted now waits for no other, nor for a thread of the application.
  virtual bool StartsAtOnce() const { return is_inline_ && is_idle(); }

  // Whether this thread runs one of our tasks, so that waiting for them would wait for itself.
  bool Inside() const;
  // Whether this thread runs or posts a task of any client on our executor, which may have no other
  // thread to run ours.
  bool InsideExecutor() const;
  // Until none is posted or running and the executor has returned from every Post. Not from inside
  // the executor.
  void WaitUntilIdle();
  // False: the time was over first.
  bool WaitUntilIdle(std::chrono::steady_clock::time_point deadline);
  // Tasks that have not begun, and all later ones, are destroyed unrun.
  void Abandon();

  // Before the first task. `retry_later` is called when a task waits for a thread that the system
  // did not give, and must bring about a call of StartMissingThread.
  void OnThreadShortage(std::function<void()> retry_later) { retry_later_ = std::move(retry_later); }
  void StartMissingThread();

  // Tells one who waits for tasks whether they still get their turn. The executor may have stopped,
  // or its only thread may be the one that waits.
  class Progress {
   public:
    enum class Waited : uint8_t { kDone, kStalled, kLate };
    using Deadline = std::chrono::steady_clock::time_point;

    // `is_patient`: the executor does not need this thread, so a pause is no stall until the client
    // is closed.
    explicit Progress(CallbackRunner& runner, bool is_patient = false)
        : runner_(runner), is_patient_(is_patient) {}
    // Calls `wait` with near deadlines, until it returns true.
    Waited Await(Deadline until, const std::function<bool(Deadline)>& wait);
    Waited AwaitIdle(Deadline until);

   private:
    bool IsStalled();

    CallbackRunner& runner_;
    const bool is_patient_;
    uint64_t begun_in_pool_ = 0;
    Deadline advanced_at_ = std::chrono::steady_clock::now();
  };

  // While it lives, this thread runs handlers of a subscription or of a worker.
  class Handling {
   public:
    explicit Handling(CallbackRunner& runner, const void* owner = nullptr);
    ~Handling();
    Handling(const Handling&) = delete;
    Handling& operator=(const Handling&) = delete;

    // Whether the handlers have used the client and another thread has closed it, so that their
    // work may have failed.
    bool is_cut_off() const;

   private:
    friend class CallbackRunner;

    CallbackRunner& runner_;
    const void* const owner_;
    Handling* const outer_;
    bool has_used_client_ = false;
  };
  // While it lives, this thread's handlers do not count as running. Use it to wait for another
  // callback, which may be in AwaitHandlers.
  class Waiting {
   public:
    explicit Waiting(CallbackRunner& runner);
    ~Waiting() { runner_.handling_.fetch_add(own_); }
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;

   private:
    CallbackRunner& runner_;
    size_t own_ = 0;
  };
  // Whether this thread is inside a Handling with this owner.
  static bool IsHandling(const void* owner);
  // Waits for the handlers that run on other threads. False: the time was over first.
  bool AwaitHandlers(std::chrono::steady_clock::time_point deadline);
  // Counts an operation whose handler runs elsewhere, until the returned token is destroyed.
  std::shared_ptr<void> BeginOperation();
  // Waits for these operations. False: the time was over first.
  bool AwaitOperations(std::chrono::steady_clock::time_point deadline);
  // Call when this thread begins an operation, and before it makes the client refuse operations.
  void OnUse() const;
  void OnClosing();

 protected:
  struct Task {
    // What the task holds may end with it, and is then still inside.
    void RunOnce() {
      call();
      *this = {};
    }

    std::function<void()> call{};
    std::shared_ptr<void> owner{};
  };
  // While it lives, this thread runs or posts a task.
  class Scope {
   public:
    Scope(CallbackRunner* runner, bool running);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    friend class CallbackRunner;

    CallbackRunner* const runner_;
    const bool running_;
    // With an executor that runs tasks in place, one client's task may run inside another's.
    const Scope* const outer_;
  };

  virtual void Submit(Task task);
  bool is_idle() const { return outstanding_.load(std::memory_order_relaxed) == 0; }
  // Between the two, it is not idle.
  void Retain() { outstanding_.fetch_add(1); }
  void Release() { Lower(outstanding_, 1); }

 private:
  class Posted;

  // How many of our tasks this thread is inside of.
  size_t RunningHere() const;
  // False: the runner is abandoned.
  bool Remember(const std::shared_ptr<Posted>& posted);
  // Lowers one of the counts below, and wakes the waiters if it reaches 0.
  void Lower(std::atomic<size_t>& count, size_t by);
  bool AwaitZero(const std::atomic<size_t>& count, std::chrono::steady_clock::time_point deadline);

  static thread_local const Scope* innermost_;
  static thread_local Handling* innermost_handling_;

  const std::shared_ptr<Executor> executor_;
  // Null for any other executor.
  ThreadPool* const pool_;
  const bool is_inline_;
  std::function<void()> retry_later_;
  // A task has begun since a Progress last looked.
  std::atomic<bool> has_begun_{false};
  std::atomic<size_t> outstanding_{0};
  std::atomic<size_t> running_{0};
  std::atomic<size_t> handling_{0};
  std::atomic<size_t> operations_{0};
  std::atomic<std::thread::id> closed_by_{};
  std::atomic<int> waiters_{0};
  Mutex mutex_;
  Condition idle_;
  std::vector<std::weak_ptr<Posted>> posted_ BELFRY_GUARDED_BY(mutex_);
  bool is_abandoned_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
