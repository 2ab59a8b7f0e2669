// SPDX-License-Identifier: Apache-2.0
//
// Where clients reach the nodes of this cluster: told to each in its Welcome, and in a Heartbeat
// when it has changed, so that a client finds another node when its own is gone.
//
// Threads: Thread-safe (a leaf lock around a pointer).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/mutex.h"

namespace belfry::api {

class ClientEndpoints {
 public:
  struct List {
    // "10.0.0.1:7450"; empty: this node does not know by which address clients reach it.
    std::string own;
    std::vector<std::string> others;
    // Nodes of other regions, for a client that finds none of `others`.
    std::vector<std::string> fallbacks{};
    // That of this node, and the nodes of each other region.
    std::string region{};
    std::map<std::string, std::vector<std::string>> by_region{};

    bool operator==(const List&) const = default;
  };

  // Returns true if the list has changed.
  bool Set(List list) {
    MutexLock lock(mutex_);
    if (*list_ == list) return false;
    list_ = std::make_shared<const List>(std::move(list));
    version_.fetch_add(1, std::memory_order_release);
    return true;
  }
  std::shared_ptr<const List> Get() const {
    MutexLock lock(mutex_);
    return list_;
  }
  // Greater after each change.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const List> list_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<const List>();
  std::atomic<uint64_t> version_{1};
};

}  // namespace belfry::api
