// SPDX-License-Identifier: Apache-2.0
//
// How far the commits went that somebody may have seen, in memory that outlives the process but not
// the system: a small file on a tmpfs. After a crash of the process it proves that the store on
// disk has all of them, also those that were not synced (durability async); after a power cut there
// is no such file, and nothing is proven.
//
// Threads: Set is Confined to the writer; the rest to whoever opens. Errors: as Status; without a
// directory, or on another file system, there is merely no proof.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace belfry::store {

struct Visible {
  uint64_t sequence = 0;
  // Of those, the last that had been synced.
  uint64_t synced = 0;
};

class VisibleFile {
 public:
  // Of this store and this start of the system; none: nothing can be proven.
  static std::optional<Visible> Read(const std::string& directory, uint64_t store);
  // None: the directory is not on a tmpfs, or not to be written to.
  static std::unique_ptr<VisibleFile> Make(const std::string& directory, uint64_t store,
                                           Visible visible);
  ~VisibleFile();
  VisibleFile(const VisibleFile&) = delete;
  VisibleFile& operator=(const VisibleFile&) = delete;

  // Before anybody can see it.
  void Set(Visible visible) {
    numbers_->synced.store(visible.synced, std::memory_order_relaxed);
    numbers_->sequence.store(visible.sequence, std::memory_order_release);
  }

 private:
  struct Numbers {
    char boot[40];
    uint64_t store;
    std::atomic<uint64_t> sequence;
    std::atomic<uint64_t> synced;
  };
  explicit VisibleFile(Numbers* numbers) : numbers_(numbers) {}

  Numbers* const numbers_;
};

}  // namespace belfry::store
