// SPDX-License-Identifier: Apache-2.0
//
// A reader-writer lock for data that many threads read at once. A reader locks one shard, so that
// readers do not all write to one cache line; a writer locks every shard.
//
// Threads: Thread-safe. A leaf lock.
#pragma once

#include <array>
#include <cstddef>

#include "common/mutex.h"

namespace belfry {

class BELFRY_CAPABILITY("shared_mutex") ShardedMutex {
 public:
  class BELFRY_SCOPED_CAPABILITY Reader {
   public:
    // `shard`: any number.
    explicit Reader(ShardedMutex& mutex, size_t shard = 0)
        BELFRY_ACQUIRE_SHARED(mutex) BELFRY_NO_LOCK_ANALYSIS
        : locked_(mutex.shards_[shard % kShards].mutex) {
      locked_.lock_shared();
    }
    ~Reader() BELFRY_RELEASE_GENERIC() BELFRY_NO_LOCK_ANALYSIS { locked_.unlock_shared(); }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

   private:
    SharedMutex& locked_;
  };

  class BELFRY_SCOPED_CAPABILITY Writer {
   public:
    explicit Writer(ShardedMutex& mutex) BELFRY_ACQUIRE(mutex) BELFRY_NO_LOCK_ANALYSIS
        : locked_(mutex) {
      for (Shard& shard : locked_.shards_) shard.mutex.lock();
    }
    ~Writer() BELFRY_RELEASE() BELFRY_NO_LOCK_ANALYSIS {
      for (Shard& shard : locked_.shards_) shard.mutex.unlock();
    }
    Writer(const Writer&) = delete;
    Writer& operator=(const Writer&) = delete;

   private:
    ShardedMutex& locked_;
  };

 private:
  static constexpr size_t kShards = 16;
  struct alignas(64) Shard {
    SharedMutex mutex;
  };

  std::array<Shard, kShards> shards_;
};

}  // namespace belfry
