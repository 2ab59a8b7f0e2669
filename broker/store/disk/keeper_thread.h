// SPDX-License-Identifier: Apache-2.0
//
// One thread for the background work of stores, such as retention. Each registered Keeper gets a
// turn ten times a second.
//
// Lifecycle: the thread runs from Start until destruction, when no Keeper may be registered.
// Threads: Thread-safe. Ownership: a Keeper removes itself before it is destroyed.
#pragma once

#include <string>
#include <thread>
#include <vector>

#include "common/mutex.h"

namespace belfry::store {

class KeeperThread {
 public:
  class Keeper {
   public:
    virtual void Turn() = 0;

   protected:
    ~Keeper() = default;
  };

  KeeperThread() = default;
  ~KeeperThread();
  KeeperThread(const KeeperThread&) = delete;
  KeeperThread& operator=(const KeeperThread&) = delete;

  void Start(const std::string& name);
  void Add(Keeper& keeper);
  // Unregisters the keeper, and waits for its current turn to finish.
  void Remove(Keeper& keeper);
  // Starts the next round of turns now.
  void Wake();

 private:
  void Run();
  // Marks the keeper as running. Returns false if it was removed meanwhile.
  bool Begin(Keeper* keeper);

  Mutex mutex_;
  Condition changed_;
  std::vector<Keeper*> keepers_ BELFRY_GUARDED_BY(mutex_);
  // The keeper whose turn is running, or null.
  Keeper* running_keeper_ BELFRY_GUARDED_BY(mutex_) = nullptr;
  bool woken_ BELFRY_GUARDED_BY(mutex_) = false;
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace belfry::store
