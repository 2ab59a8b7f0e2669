// SPDX-License-Identifier: Apache-2.0
//
// How much room is left on the file system of a store, and what follows from it.
//
//     free:  0 … watermark/4      … watermark = max(5 %, free_min) …          all
//            ballast is given up  | appends are refused (full) | appends are stored
//                                 | RocksDB merges tables, as far as there is room
//
// What stands in memory and will still be written counts as if it were: a full disk must not fail
// that, for RocksDB does not go on behind it. So it is with what merges will still write, but for
// what they find beneath the watermark. Below a quarter of the watermark the ballast, a file
// that only takes up room, is given up, so that RocksDB can finish what it is at; once there is
// room again it is made anew. A look costs a system call: at most one each 100 ms, or when a
// quarter of what was free above the watermark has been written since.
//
// Threads: Thread-safe. Units: bytes. Errors: a
// file system that does not answer counts as it was seen last.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "broker/observability/logging.h"
#include "broker/store/rocks/merge_room.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::store {

class SpaceWatch {
 public:
  // `owed`: what will still be written of what was taken in; cheap. Empty: nothing. `merges`:
  // learns how much room it may use, and outlives this; null: nothing is merged.
  SpaceWatch(std::string directory, uint64_t free_min, uint64_t ballast, observability::Log& log,
             std::function<uint64_t()> owed = {}, MergeRoom* merges = nullptr);
  ~SpaceWatch();
  SpaceWatch(const SpaceWatch&) = delete;
  SpaceWatch& operator=(const SpaceWatch&) = delete;

  static uint64_t WatermarkFor(uint64_t disk_bytes, uint64_t free_min) {
    return std::max(disk_bytes / 20, free_min);
  }
  // For who holds the directory and is about to open RocksDB in it, which needs room for that, too:
  // gives up the ballast if there is as little as that.
  static void MakeRoom(const std::string& directory, uint64_t free_min);

  // `about_to_write`: since the last look nothing else was counted.
  void Look(uint64_t about_to_write = 0);
  bool full() const { return full_.load(std::memory_order_relaxed); }
  uint64_t free_bytes() const { return free_.load(std::memory_order_relaxed); }
  // With room for what stands in memory.
  uint64_t watermark() const { return watermark_.load(std::memory_order_relaxed); }

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(100);

  static constexpr Duration kFirstReminder = std::chrono::seconds(10);
  static constexpr Duration kReminders = std::chrono::seconds(30);
  enum class News { kNone, kFull, kStillFull, kRoom };

  News LookNow(uint64_t about_to_write) BELFRY_REQUIRES(mutex_);
  bool MakeBallast() BELFRY_REQUIRES(mutex_);
  void Tell(News news);

  const std::string directory_;
  const std::string ballast_path_;
  const uint64_t free_min_;
  const uint64_t ballast_bytes_;
  const std::function<uint64_t()> owed_;
  MergeRoom* const merges_;
  observability::Log& log_;
  SystemClock clock_;
  std::atomic<bool> full_{false};
  std::atomic<uint64_t> free_{0};
  std::atomic<uint64_t> watermark_{0};

  // The free bytes from which a full store accepts appends again.
  std::atomic<uint64_t> resumes_at_{0};
  Mutex mutex_;
  bool has_ballast_ BELFRY_GUARDED_BY(mutex_) = false;
  uint64_t written_ BELFRY_GUARDED_BY(mutex_) = 0;
  Instant looked_ BELFRY_GUARDED_BY(mutex_);
  // When the log next says why appends are still refused.
  Instant remind_at_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
