// SPDX-License-Identifier: Apache-2.0
//
// Waits until changes that a TopicStore makes in the background will all outlive a crash.
//
// Threads: Add and Wait on one thread, what Add returns on any. Ownership: what Add returned may
// outlive this object.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "common/mutex.h"

namespace belfry::store {

class PendingChanges {
 public:
  // To be called when one more change is done. If nobody can call it any more, that counts as well.
  std::function<void()> Add() {
    return [change = std::make_shared<Change>(state_)] { change->End(); };
  }
  // Begins a change; false from `begin(done)` says that there is nothing to do, and that `done`
  // will not be called.
  template <class Begin>
  void Await(Begin&& begin) {
    begin(Add());
  }
  void Wait() {
    MutexLock lock(state_->mutex);
    while (state_->open != 0) state_->all_done.wait(lock);
  }

 private:
  struct State {
    Mutex mutex;
    Condition all_done;
    size_t open BELFRY_GUARDED_BY(mutex) = 0;
  };
  class Change {
   public:
    explicit Change(std::shared_ptr<State> state) : state_(std::move(state)) {
      MutexLock lock(state_->mutex);
      ++state_->open;
    }
    ~Change() { End(); }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

    void End() {
      if (ended_.exchange(true)) return;
      MutexLock lock(state_->mutex);
      if (--state_->open == 0) state_->all_done.notify_all();
    }

   private:
    const std::shared_ptr<State> state_;
    std::atomic<bool> ended_{false};
  };

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace belfry::store
