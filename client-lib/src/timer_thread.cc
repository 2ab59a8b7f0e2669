// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/timer_thread.h"

#include <condition_variable>
#include <utility>

#include "common/mutex.h"
#include "common/quiet_thread.h"

namespace belfry::client {

struct TimerThread::Signal {
  // Returns at `until`, or once woken.
  void WaitUntil(Instant until) {
    MutexLock lock(mutex);
    while (!woken) {
      if (until == Instant::max()) {
        changed.wait(lock);
      } else if (changed.wait_until(lock, until) == std::cv_status::timeout) {
        break;
      }
    }
    woken = false;
  }

  Mutex mutex;
  std::condition_variable_any changed;
  bool woken BELFRY_GUARDED_BY(mutex) = false;
};

TimerThread::TimerThread() : signal_(std::make_shared<Signal>()) {}

TimerThread::~TimerThread() { Join(); }

void TimerThread::Start(Step step) {
  thread_ = StartQuietThread("belfry-client", [signal = signal_, step = std::move(step)] {
    while (const std::optional<Instant> next = step()) signal->WaitUntil(*next);
  });
}

void TimerThread::Wake() {
  MutexLock lock(signal_->mutex);
  signal_->woken = true;
  signal_->changed.notify_all();
}

void TimerThread::Join() { JoinOrDetach(thread_); }

}  // namespace belfry::client
