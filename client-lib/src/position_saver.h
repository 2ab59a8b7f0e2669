// SPDX-License-Identifier: Apache-2.0
//
// Saves how far named subscriptions have come: all that have news, once an interval and at the end.
//
//   Load -> Add -> (every interval: Save) -> Remove -> (one last Save)
//
// Threads: Thread-safe. Saves run on the thread "belfry-client" of its own TimerThread, or on the
// one that calls Load or Finish: never under the client's locks, so that a slow disk holds up
// nobody but them. Ownership: shares the subscriptions it saves.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "belfry/position_store.h"
#include "client-lib/src/local_subscription.h"
#include "client-lib/src/timer_thread.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

class PositionSaver : public std::enable_shared_from_this<PositionSaver> {
 public:
  using Problem = std::function<void(Error)>;

  // A save that fails is told, once until one succeeds.
  PositionSaver(std::shared_ptr<PositionStore> store, Duration interval, Problem problem);

  // What is kept under that name. Errors: the store's, and INVALID_OPTION if a subscription has the
  // name.
  Error Load(const std::string& name, std::optional<Positions>* positions);
  // The name is the subscription's until Remove. Fails if another has it, or if the system has no
  // thread to spare.
  Error Add(const std::string& name, const std::shared_ptr<LocalSubscription>& local);
  void Remove(const std::shared_ptr<LocalSubscription>& local);

  // Asks the thread to save all now. Returns the number of the request.
  uint64_t SaveSoon();
  // The same, and waits for it. False: a save failed, or `until` came first.
  bool SaveBy(Instant until);
  // Asks the thread to save all once the running handlers have returned, and to end.
  void Stop();
  // After Stop, when no handler runs any more: all that was handled is saved when it returns.
  void Finish();

 private:
  struct Named {
    std::shared_ptr<LocalSubscription> local;
    bool removed = false;
    // What could not be saved yet.
    std::optional<Positions> unsaved;
  };

  std::optional<Instant> Step();
  // True if nothing is left to be saved.
  bool SaveAll();
  // True if the subscription's positions cannot change any more.
  bool IsFinished(const Named& named);
  // True if nothing is left to be saved.
  bool SaveOne(const std::string& name, Named& named) BELFRY_REQUIRES(saving_);

  const std::shared_ptr<PositionStore> store_;
  const Duration interval_;
  const Problem problem_;
  // Held during saves, and before mutex_.
  Mutex saving_;
  bool told_ BELFRY_GUARDED_BY(saving_) = false;
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<Named>> named_ BELFRY_GUARDED_BY(mutex_);
  bool started_ BELFRY_GUARDED_BY(mutex_) = false;
  bool stopping_ BELFRY_GUARDED_BY(mutex_) = false;
  // Requests for a save before the interval ends: those made, and those that were served.
  uint64_t asked_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint64_t served_ BELFRY_GUARDED_BY(mutex_) = 0;
  bool saved_all_ BELFRY_GUARDED_BY(mutex_) = true;
  bool has_ended_ BELFRY_GUARDED_BY(mutex_) = false;
  Condition served_more_;
  // The time of the next regular save. Only Step uses it.
  Instant due_{};
  // Itself, because a handler that is still running may have destroyed the client.
  std::shared_ptr<PositionSaver> until_last_save_ BELFRY_GUARDED_BY(mutex_);
  TimerThread timer_;
};

}  // namespace belfry::client
