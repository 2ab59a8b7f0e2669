// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/keeper_thread.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/check.h"

namespace belfry::store {
namespace {

constexpr auto kTurnInterval = std::chrono::milliseconds(100);

}  // namespace

KeeperThread::~KeeperThread() {
  {
    MutexLock lock(mutex_);
    BELFRY_CHECK(keepers_.empty());
    ending_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void KeeperThread::Start(const std::string& name) {
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), name.c_str());
}

void KeeperThread::Add(Keeper& keeper) {
  MutexLock lock(mutex_);
  keepers_.push_back(&keeper);
}

void KeeperThread::Remove(Keeper& keeper) {
  MutexLock lock(mutex_);
  std::erase(keepers_, &keeper);
  while (running_keeper_ == &keeper) changed_.wait(lock);
}

void KeeperThread::Wake() {
  {
    MutexLock lock(mutex_);
    woken_ = true;
  }
  changed_.notify_all();
}

bool KeeperThread::Begin(Keeper* keeper) {
  MutexLock lock(mutex_);
  if (std::find(keepers_.begin(), keepers_.end(), keeper) == keepers_.end()) return false;
  running_keeper_ = keeper;
  return true;
}

void KeeperThread::Run() {
  while (true) {
    std::vector<Keeper*> keepers;
    {
      MutexLock lock(mutex_);
      if (!woken_ && !ending_) changed_.wait_for(lock, kTurnInterval);
      if (ending_) return;
      woken_ = false;
      keepers = keepers_;
    }
    for (Keeper* const keeper : keepers) {
      if (!Begin(keeper)) continue;
      keeper->Turn();
      {
        MutexLock lock(mutex_);
        running_keeper_ = nullptr;
      }
      changed_.notify_all();
    }
  }
}

}  // namespace belfry::store
