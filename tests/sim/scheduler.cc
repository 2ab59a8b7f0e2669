// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/scheduler.h"

#include <pthread.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <utility>

#include "common/check.h"
#include "tests/sim/semaphore.h"

// Declares Real<name>, which is the function with this symbol, and begins the definition of the
// function that the linker calls in its place.
#define BELFRY_WRAP(result, name, symbol, ...)          \
  result Real##name(__VA_ARGS__) asm("__real_" symbol); \
  result Wrap##name(__VA_ARGS__) asm("__wrap_" symbol); \
  result Wrap##name(__VA_ARGS__)

namespace belfry::sim {

struct Scheduler::Thread {
  Scheduler& scheduler;
  std::thread::id id{};
  Semaphore turn{};
  // What the thread waits for. Null: it has not begun.
  const std::function<bool()>* ready = nullptr;
  Instant deadline = Instant::max();
  Instant stalled_until{};
  // The condition that the thread waits on; null once it is notified.
  const pthread_cond_t* condition = nullptr;
  bool preemptible = true;
  bool ended = false;
};

struct WrappedCalls {
  using Thread = Scheduler::Thread;
  // Null on threads that no scheduler controls.
  static inline thread_local Thread* self = nullptr;

  // Runs a controlled thread.
  class Body final : public std::thread::_State {
   public:
    explicit Body(std::thread::_State_ptr body)
        : body_(std::move(body)), thread_(*self->scheduler.threads_.emplace_back(MakeThread())) {}
    Thread& thread() const { return thread_; }

    void _M_run() override {
      thread_.turn.Wait();
      self = &thread_;
      body_->_M_run();
      body_.reset();
      self = nullptr;
      thread_.ended = true;
      thread_.scheduler.AwaitNext().turn.Post();
    }

   private:
    static std::unique_ptr<Thread> MakeThread() {
      return std::unique_ptr<Thread>(new Thread{.scheduler = self->scheduler});
    }

    std::thread::_State_ptr body_;
    Thread& thread_;
  };

  static Instant Now() { return self->scheduler.now_; }
  static uint64_t Random() { return self->scheduler.random_.Next(); }
  static void Block(const std::function<bool()>& ready, Instant deadline = Instant::max()) {
    self->scheduler.Block(ready, deadline);
  }

  // Only a belfry::Mutex is adaptive. Other mutexes belong to libraries, and stay real.
  static bool Controls(const pthread_mutex_t* mutex) {
    return self != nullptr && mutex->__data.__kind == PTHREAD_MUTEX_ADAPTIVE_NP;
  }
  template <class Lock>
  static int Take(Lock* lock, int (*try_lock)(Lock*), int (*unlock)(Lock*)) {
    Scheduler& scheduler = self->scheduler;
    const bool may_yield = self->preemptible && !scheduler.IsExempt(*self, lock);
    if (may_yield && scheduler.random_.OneIn(scheduler.locks_per_switch_))
      Block([] { return true; });
    while (try_lock(lock) != 0) Block([=] { return try_lock(lock) == 0 && unlock(lock) == 0; });
    return 0;
  }

  static int Wait(const pthread_cond_t* condition, pthread_mutex_t* mutex, Instant deadline) {
    Thread* const thread = self;
    thread->condition = condition;
    pthread_mutex_unlock(mutex);
    Block([thread] { return thread->condition == nullptr; }, deadline);
    const bool notified = std::exchange(thread->condition, nullptr) == nullptr;
    Take(mutex, pthread_mutex_trylock, pthread_mutex_unlock);
    return notified ? 0 : ETIMEDOUT;
  }
  static void Notify(const pthread_cond_t* condition, bool all) {
    if (self == nullptr) return;
    for (const auto& thread : self->scheduler.threads_) {
      if (thread->condition != condition) continue;
      thread->condition = nullptr;
      if (!all) return;
    }
  }

  // Returns when the thread has ended, and forgets it.
  static void AwaitEnd(std::thread::id id) {
    auto& threads = self->scheduler.threads_;
    const auto find = [&] { return std::ranges::find(threads, id, &Thread::id); };
    BELFRY_CHECK(find() != threads.end());
    Block([&] { return (*find())->ended; });
    threads.erase(find());
  }
};

// ---- the scheduler

Scheduler::Scheduler(Prng& random, size_t locks_per_switch)
    : random_(random), locks_per_switch_(locks_per_switch) {
  BELFRY_CHECK(WrappedCalls::self == nullptr);
  WrappedCalls::self =
      threads_.emplace_back(new Thread{.scheduler = *this, .preemptible = false}).get();
}

Scheduler::~Scheduler() {
  BELFRY_CHECK(threads_.size() == 1);
  WrappedCalls::self = nullptr;
}

void Scheduler::RunOthers(size_t turns) {
  turns_left_ = turns;
  Block([this] { return turns_left_ == 0; });
}

void Scheduler::RunPreemptibly(const std::function<void()>& work) {
  threads_.front()->preemptible = true;
  work();
  threads_.front()->preemptible = false;
}

Scheduler::Exemption Scheduler::Exempt(std::span<const std::byte> object) {
  std::erase_if(exemptions_, [](const auto& exemption) { return exemption.expired(); });
  auto exemption = std::make_shared<const std::span<const std::byte>>(object);
  exemptions_.emplace_back(exemption);
  return exemption;
}

bool Scheduler::IsExempt(const Thread& thread, const void* lock) const {
  if (&thread != threads_.front().get()) return false;
  return std::ranges::any_of(exemptions_, [lock](const auto& exemption) {
    const Exemption object = exemption.lock();
    const std::less<const void*> less;
    return object && !less(lock, object->data()) && less(lock, object->data() + object->size());
  });
}

void Scheduler::StallOne(Duration time) {
  if (threads_.size() == 1) return;
  threads_[random_.Between(1, threads_.size() - 1)]->stalled_until = now_ + time;
}

void Scheduler::Block(const std::function<bool()>& ready, Instant deadline) {
  Thread& self = *WrappedCalls::self;
  self.ready = &ready;
  self.deadline = deadline;
  Thread& next = AwaitNext();
  if (&next != &self) {
    next.turn.Post();
    self.turn.Wait();
  }
  if (&self == threads_.front().get()) blocked_for_ = {};
}

Scheduler::Thread* Scheduler::PickNext() {
  std::vector<Thread*> runnable;
  for (const auto& thread : threads_) {
    if (thread->ended || now_ < thread->stalled_until) continue;
    if (thread->ready == nullptr || now_ >= thread->deadline || (*thread->ready)()) {
      runnable.push_back(thread.get());
    }
  }
  return runnable.empty() ? nullptr : runnable[random_.Below(runnable.size())];
}

Scheduler::Thread& Scheduler::AwaitNext() {
  constexpr Duration kStep = std::chrono::milliseconds(10);
  constexpr Duration kDeadlockAfter = std::chrono::minutes(1);
  if (turns_left_ != 0 && --turns_left_ == 0) return *threads_.front();
  while (true) {
    if (Thread* const next = PickNext()) return *next;
    if (std::exchange(turns_left_, 0) != 0) continue;
    // The first thread waits, too.
    for (const auto& thread : threads_) thread->stalled_until = {};
    if (Thread* const next = PickNext()) return *next;
    now_ += kStep;
    blocked_for_ += kStep;
    BELFRY_CHECK(blocked_for_ < kDeadlockAfter);
  }
}

// ---- what the product calls

BELFRY_WRAP(int, Lock, "pthread_mutex_lock", pthread_mutex_t* mutex) {
  if (!WrappedCalls::Controls(mutex)) return RealLock(mutex);
  return WrappedCalls::Take(mutex, pthread_mutex_trylock, pthread_mutex_unlock);
}

BELFRY_WRAP(int, ReadLock, "pthread_rwlock_rdlock", pthread_rwlock_t* lock) {
  if (WrappedCalls::self == nullptr) return RealReadLock(lock);
  return WrappedCalls::Take(lock, pthread_rwlock_tryrdlock, pthread_rwlock_unlock);
}

BELFRY_WRAP(int, WriteLock, "pthread_rwlock_wrlock", pthread_rwlock_t* lock) {
  if (WrappedCalls::self == nullptr) return RealWriteLock(lock);
  return WrappedCalls::Take(lock, pthread_rwlock_trywrlock, pthread_rwlock_unlock);
}

BELFRY_WRAP(int, Wait, "pthread_cond_wait", pthread_cond_t* condition, pthread_mutex_t* mutex) {
  if (!WrappedCalls::Controls(mutex)) return RealWait(condition, mutex);
  return WrappedCalls::Wait(condition, mutex, Instant::max());
}

BELFRY_WRAP(int, TimedWait, "pthread_cond_timedwait", pthread_cond_t* condition,
            pthread_mutex_t* mutex, const timespec* until) {
  if (!WrappedCalls::Controls(mutex)) return RealTimedWait(condition, mutex, until);
  const Duration since = std::chrono::seconds(until->tv_sec) + Duration(until->tv_nsec);
  return WrappedCalls::Wait(condition, mutex, Instant(since));
}

BELFRY_WRAP(int, Signal, "pthread_cond_signal", pthread_cond_t* condition) {
  WrappedCalls::Notify(condition, /*all=*/false);
  return RealSignal(condition);
}

BELFRY_WRAP(int, Broadcast, "pthread_cond_broadcast", pthread_cond_t* condition) {
  WrappedCalls::Notify(condition, /*all=*/true);
  return RealBroadcast(condition);
}

// std::__atomic_futex_unsigned_base::_M_futex_wait_until, in which a std::future waits.
BELFRY_WRAP(bool, WaitForChange,
            "_ZNSt28__atomic_futex_unsigned_base19_M_futex_wait_untilEPjjbNSt6chrono8durationIlSt5"
            "ratioILl1ELl1EEEENS2_IlS3_ILl1ELl1000000000EEEE",
            void* futex, unsigned* word, unsigned value, bool has_timeout,
            std::chrono::seconds seconds, std::chrono::nanoseconds nanoseconds) {
  if (WrappedCalls::self == nullptr) {
    return RealWaitForChange(futex, word, value, has_timeout, seconds, nanoseconds);
  }
  BELFRY_CHECK(!has_timeout);
  WrappedCalls::Block([=] { return *word != value; });
  return true;
}

// std::thread::_M_start_thread
BELFRY_WRAP(void, Start,
            "_ZNSt6thread15_M_start_threadESt10unique_ptrINS_6_StateESt14default_deleteIS1_EEPFvvE",
            std::thread* thread, std::thread::_State_ptr body, void (*depend)()) {
  if (WrappedCalls::self == nullptr) return RealStart(thread, std::move(body), depend);
  auto controlled = std::make_unique<WrappedCalls::Body>(std::move(body));
  std::thread::id& id = controlled->thread().id;
  RealStart(thread, std::move(controlled), depend);
  id = thread->get_id();
}

BELFRY_WRAP(void, Join, "_ZNSt6thread4joinEv", std::thread* thread) {
  if (WrappedCalls::self != nullptr) WrappedCalls::AwaitEnd(thread->get_id());
  RealJoin(thread);
}

BELFRY_WRAP(Instant, SteadyNow, "_ZNSt6chrono3_V212steady_clock3nowEv", void) {
  return WrappedCalls::self == nullptr ? RealSteadyNow() : WrappedCalls::Now();
}

BELFRY_WRAP(uint64_t, RandomId, "_ZN6belfry8RandomIdEv", void) {
  return WrappedCalls::self == nullptr ? RealRandomId() : WrappedCalls::Random() | 1;
}

}  // namespace belfry::sim
