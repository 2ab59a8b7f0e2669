// SPDX-License-Identifier: Apache-2.0
#include "belfry/executor.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstddef>
#include <deque>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "client-lib/src/thread_pool.h"
#include "common/mutex.h"
#include "common/quiet_thread.h"
#include "common/ring_queue.h"

namespace belfry {
namespace {

// The tasks and threads' common ground, kept by each thread so that the pool itself may be
// destroyed by one of its own tasks.
class TaskQueue {
 public:
  // False: no thread is free for it.
  bool Push(std::function<void()> task) {
    {
      MutexLock lock(mutex_);
      tasks_.push_back(std::move(task));
      if (tasks_.size() > free_) return false;
    }
    // Without the lock, which the woken thread needs at once.
    ready_.notify_one();
    return true;
  }
  void Stop() {
    MutexLock lock(mutex_);
    stopped_ = true;
    ready_.notify_all();
  }
  bool needs_thread() const {
    MutexLock lock(mutex_);
    return tasks_.size() > free_;
  }
  bool HasAdvanced(size_t threads, uint64_t* begun) const {
    MutexLock lock(mutex_);
    return std::exchange(*begun, begun_) != begun_ || busy_ < threads;
  }
  // Until stopped and empty.
  void Run() {
    for (size_t own = 0;; own = 1) {
      std::function<void()> task;
      {
        MutexLock lock(mutex_);
        busy_ -= own;
        ++free_;
        while (tasks_.empty() && !stopped_) ready_.wait(lock);
        --free_;
        if (tasks_.empty()) return;
        task = std::move(tasks_.front());
        tasks_.pop_front();
        ++busy_;
        ++begun_;
      }
      task();
    }
  }

 private:
  mutable Mutex mutex_;
  Condition ready_;
  std::deque<std::function<void()>> tasks_ BELFRY_GUARDED_BY(mutex_);
  size_t free_ BELFRY_GUARDED_BY(mutex_) = 0;
  size_t busy_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint64_t begun_ BELFRY_GUARDED_BY(mutex_) = 0;
  bool stopped_ BELFRY_GUARDED_BY(mutex_) = false;
};

// Its threads begin when there is something to do: many clients only listen, and most of them hear
// nothing for long.
class LazyPool final : public client::ThreadPool {
 public:
  explicit LazyPool(int threads) : threads_max_(static_cast<size_t>(std::max(threads, 1))) {
    pthread_sigmask(SIG_SETMASK, nullptr, &signals_);
  }
  ~LazyPool() override {
    if (LostThreadsInFork()) {
      // Kept, because they can be neither joined nor detached here.
      new auto(std::move(threads_));
      new auto(queue_);
      return;
    }
    queue_->Stop();
    // The last owner may let go inside a task: that thread ends by itself.
    for (std::thread& thread : threads_) JoinOrDetach(thread);
  }
  void Post(std::function<void()> task) override {
    if (!queue_->Push(std::move(task)) && !complete_.load(std::memory_order_relaxed)) AddThread();
  }
  size_t threads_max() const override { return threads_max_; }
  bool is_short_of_threads() const override { return is_short_.load(); }
  void StartMissingThread() override {
    if (is_short_.exchange(false) && queue_->needs_thread()) AddThread();
  }
  bool HasAdvanced(uint64_t* begun) const override {
    return queue_->HasAdvanced(is_short_ ? 0 : threads_max_, begun);
  }
  bool LostThreadsInFork() const override {
    const pid_t owner = process_.load(std::memory_order_relaxed);
    return owner != 0 && owner != getpid();
  }

 private:
  // With the signal mask of the thread that made the pool, whichever this is.
  void AddThread() {
    MutexLock lock(mutex_);
    if (threads_.size() == threads_max_) return;
    process_.store(getpid(), std::memory_order_relaxed);
    sigset_t own;
    pthread_sigmask(SIG_SETMASK, &signals_, &own);
    try {
      threads_.emplace_back([queue = queue_] {
        pthread_setname_np(pthread_self(), "belfry-handler");
        queue->Run();
      });
    } catch (const std::system_error&) {
      is_short_ = true;
    }
    pthread_sigmask(SIG_SETMASK, &own, nullptr);
    complete_.store(threads_.size() == threads_max_, std::memory_order_relaxed);
  }

  const size_t threads_max_;
  sigset_t signals_;
  const std::shared_ptr<TaskQueue> queue_ = std::make_shared<TaskQueue>();
  std::atomic<bool> complete_{false};
  std::atomic<bool> is_short_{false};
  // The process that has its threads, or 0 before the first thread.
  std::atomic<pid_t> process_{0};
  Mutex mutex_;
  std::vector<std::thread> threads_ BELFRY_GUARDED_BY(mutex_);
};

// While this thread runs a task of an inline executor: those that are posted meanwhile.
thread_local constinit RingQueue<std::function<void()>>* waiting = nullptr;

// A task posted by a task runs after it, not inside it, so that handlers never nest.
class InlineExecutor final : public Executor {
 public:
  void Post(std::function<void()> task) override {
    if (waiting != nullptr) {
      waiting->push_back(std::move(task));
      return;
    }
    RingQueue<std::function<void()>> posted;
    waiting = &posted;
    task();
    task = nullptr;
    while (!posted.empty()) {
      const std::function<void()> next = posted.pop_front();
      next();
    }
    waiting = nullptr;
  }
};

// A shared_ptr tells the type of its deleter, and so which executors the library has made.
template <class Own>
struct OwnDeleter {
  void operator()(Own* executor) const { delete executor; }
};

}  // namespace

Executor::~Executor() = default;

std::shared_ptr<Executor> MakeThreadPool(int threads) {
  return {new LazyPool(threads), OwnDeleter<LazyPool>()};
}

std::shared_ptr<Executor> MakeInlineExecutor() { return {new InlineExecutor, OwnDeleter<InlineExecutor>()}; }

}  // namespace belfry

namespace belfry::client {

ThreadPool* AsThreadPool(const std::shared_ptr<Executor>& executor) {
  if (std::get_deleter<OwnDeleter<LazyPool>>(executor) == nullptr) return nullptr;
  return static_cast<ThreadPool*>(executor.get());
}

bool IsInline(const std::shared_ptr<Executor>& executor) {
  return std::get_deleter<OwnDeleter<InlineExecutor>>(executor) != nullptr;
}

bool InsideInlineTask() { return waiting != nullptr; }

}  // namespace belfry::client
