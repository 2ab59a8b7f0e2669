// SPDX-License-Identifier: Apache-2.0
//
// A mutex and a reader-writer lock with clang's capability attributes, so that the thread-safety
// preset can check who holds what. absl::Mutex is not used: Debian's library is not instrumented
// and gives false reports under ThreadSanitizer.
//
// Most locks of Belfry are leaf locks; docs/internals/concurrency.md lists those under which other
// code runs. Nobody locks a SharedMutex for reading who already holds it: with a writer waiting
// that would never end.
// Threads: Thread-safe.
#pragma once

#include <pthread.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <ctime>

#include "common/check.h"

#if defined(__clang__)
#define BELFRY_CAPABILITY(x) __attribute__((capability(x)))
#define BELFRY_SCOPED_CAPABILITY __attribute__((scoped_lockable))
#define BELFRY_GUARDED_BY(x) __attribute__((guarded_by(x)))
#define BELFRY_REQUIRES(...) __attribute__((requires_capability(__VA_ARGS__)))
#define BELFRY_REQUIRES_SHARED(...) __attribute__((requires_shared_capability(__VA_ARGS__)))
#define BELFRY_EXCLUDES(...) __attribute__((locks_excluded(__VA_ARGS__)))
#define BELFRY_ACQUIRE(...) __attribute__((acquire_capability(__VA_ARGS__)))
#define BELFRY_ACQUIRE_SHARED(...) __attribute__((acquire_shared_capability(__VA_ARGS__)))
#define BELFRY_TRY_ACQUIRE(...) __attribute__((try_acquire_capability(__VA_ARGS__)))
#define BELFRY_RELEASE(...) __attribute__((release_capability(__VA_ARGS__)))
#define BELFRY_RELEASE_SHARED(...) __attribute__((release_shared_capability(__VA_ARGS__)))
#define BELFRY_RELEASE_GENERIC(...) __attribute__((release_generic_capability(__VA_ARGS__)))
#define BELFRY_NO_LOCK_ANALYSIS __attribute__((no_thread_safety_analysis))
#else
#define BELFRY_CAPABILITY(x)
#define BELFRY_SCOPED_CAPABILITY
#define BELFRY_GUARDED_BY(x)
#define BELFRY_REQUIRES(...)
#define BELFRY_REQUIRES_SHARED(...)
#define BELFRY_EXCLUDES(...)
#define BELFRY_ACQUIRE(...)
#define BELFRY_ACQUIRE_SHARED(...)
#define BELFRY_TRY_ACQUIRE(...)
#define BELFRY_RELEASE(...)
#define BELFRY_RELEASE_SHARED(...)
#define BELFRY_RELEASE_GENERIC(...)
#define BELFRY_NO_LOCK_ANALYSIS
#endif

namespace belfry {

// Not std::mutex: this one looks again a few times before it lets its thread sleep. Ours are held
// for less than a microsecond, and a switch of threads takes several.
class BELFRY_CAPABILITY("mutex") Mutex {
 public:
  Mutex() = default;
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;

  void lock() BELFRY_ACQUIRE() { pthread_mutex_lock(&mutex_); }
  // Also false on the thread that holds it.
  bool try_lock() BELFRY_TRY_ACQUIRE(true) { return pthread_mutex_trylock(&mutex_) == 0; }
  void unlock() BELFRY_RELEASE() { pthread_mutex_unlock(&mutex_); }

 private:
  friend class Condition;
  pthread_mutex_t mutex_ = PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP;
};

// Not std::shared_mutex: glibc's lock lets readers in before a waiting writer unless it is told
// otherwise when it is made, and std::shared_mutex does not tell it. Readers that overlap without
// end (publishers on several reactors) would keep a writer (a subscriber) out for seconds.
class BELFRY_CAPABILITY("shared_mutex") SharedMutex {
 public:
  SharedMutex() {
    pthread_rwlockattr_t attributes;
    BELFRY_CHECK(pthread_rwlockattr_init(&attributes) == 0);
    BELFRY_CHECK(pthread_rwlockattr_setkind_np(&attributes,
                                               PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP) == 0);
    BELFRY_CHECK(pthread_rwlock_init(&lock_, &attributes) == 0);
    pthread_rwlockattr_destroy(&attributes);
  }
  ~SharedMutex() { pthread_rwlock_destroy(&lock_); }
  SharedMutex(const SharedMutex&) = delete;
  SharedMutex& operator=(const SharedMutex&) = delete;

  void lock() BELFRY_ACQUIRE() { BELFRY_CHECK(pthread_rwlock_wrlock(&lock_) == 0); }
  void unlock() BELFRY_RELEASE() { BELFRY_CHECK(pthread_rwlock_unlock(&lock_) == 0); }
  void lock_shared() BELFRY_ACQUIRE_SHARED() { BELFRY_CHECK(pthread_rwlock_rdlock(&lock_) == 0); }
  void unlock_shared() BELFRY_RELEASE_SHARED() { BELFRY_CHECK(pthread_rwlock_unlock(&lock_) == 0); }

 private:
  pthread_rwlock_t lock_;
};

// Holds a Mutex for a scope. It is a BasicLockable itself, and may be left unlocked.
class BELFRY_SCOPED_CAPABILITY MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) BELFRY_ACQUIRE(mutex) : mutex_(mutex) { mutex_.lock(); }
  ~MutexLock() BELFRY_RELEASE() {
    if (is_locked_) mutex_.unlock();
  }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

  void lock() BELFRY_ACQUIRE() {
    mutex_.lock();
    is_locked_ = true;
  }
  void unlock() BELFRY_RELEASE() {
    is_locked_ = false;
    mutex_.unlock();
  }

 private:
  friend class Condition;
  Mutex& mutex_;
  bool is_locked_ = true;
};

// Wakes threads that wait with a Mutex. std::condition_variable_any does too, but it has a mutex of
// its own besides, on which a woken thread often sleeps again: where one thread hands each message
// to the next, that costs more than the message.
class Condition {
 public:
  Condition() {
    pthread_condattr_t attributes;
    BELFRY_CHECK(pthread_condattr_init(&attributes) == 0);
    BELFRY_CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    BELFRY_CHECK(pthread_cond_init(&condition_, &attributes) == 0);
    pthread_condattr_destroy(&attributes);
  }
  ~Condition() { pthread_cond_destroy(&condition_); }
  Condition(const Condition&) = delete;
  Condition& operator=(const Condition&) = delete;

  // All may return early: look again at what was waited for.
  void wait(MutexLock& lock) { pthread_cond_wait(&condition_, &lock.mutex_.mutex_); }
  std::cv_status wait_until(MutexLock& lock, std::chrono::steady_clock::time_point time) {
    const std::chrono::nanoseconds since = time.time_since_epoch();
    const auto seconds = std::chrono::floor<std::chrono::seconds>(since);
    const timespec until = {.tv_sec = seconds.count(), .tv_nsec = (since - seconds).count()};
    const int result = pthread_cond_timedwait(&condition_, &lock.mutex_.mutex_, &until);
    BELFRY_CHECK(result == 0 || result == ETIMEDOUT);
    return result == 0 ? std::cv_status::no_timeout : std::cv_status::timeout;
  }
  std::cv_status wait_for(MutexLock& lock, std::chrono::nanoseconds time) {
    return wait_until(lock, std::chrono::steady_clock::now() + time);
  }

  void notify_one() { pthread_cond_signal(&condition_); }
  void notify_all() { pthread_cond_broadcast(&condition_); }

 private:
  pthread_cond_t condition_;
};

class BELFRY_SCOPED_CAPABILITY WriterLock {
 public:
  explicit WriterLock(SharedMutex& mutex) BELFRY_ACQUIRE(mutex) : mutex_(mutex) { mutex_.lock(); }
  ~WriterLock() BELFRY_RELEASE() { mutex_.unlock(); }
  WriterLock(const WriterLock&) = delete;
  WriterLock& operator=(const WriterLock&) = delete;

 private:
  SharedMutex& mutex_;
};

class BELFRY_SCOPED_CAPABILITY ReaderLock {
 public:
  explicit ReaderLock(SharedMutex& mutex) BELFRY_ACQUIRE_SHARED(mutex) : mutex_(mutex) {
    mutex_.lock_shared();
  }
  ~ReaderLock() BELFRY_RELEASE_GENERIC() { mutex_.unlock_shared(); }
  ReaderLock(const ReaderLock&) = delete;
  ReaderLock& operator=(const ReaderLock&) = delete;

 private:
  SharedMutex& mutex_;
};

}  // namespace belfry
