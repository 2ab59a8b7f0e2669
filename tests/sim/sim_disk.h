// SPDX-License-Identifier: Apache-2.0
//
// The disk of one simulated node, below RocksDB (RocksStore::AdaptEach). The power can be cut
// between any two writes: then each file keeps what was synced, and of the rest all, nothing, a
// beginning, or zeros.
//
//     StoredRaftLog, ReplicaStore ─▶ RocksDB ─▶ SimDisk ─▶ files in a folder, best on a tmpfs
//
// The files are real, so what the storage code does beside RocksDB works as ever. That is safe at
// once, as are the names of files: only contents get lost.
//
// After the cut nothing reaches a file any more, but the process does not know: whatever it does
// until its owner looks at `cut` never happened.
//
// Threads: Thread-safe for RocksDB; the rest is confined to its owner. Ownership: outlives the
// stores on it.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <memory>

#include "tests/sim/env_without_merges.h"

namespace belfry::sim {

class SimDisk final : public EnvWithoutMerges {
 public:
  SimDisk();
  ~SimDisk() override;

  enum class Loss : uint8_t {
    // The process ends, and the system goes on: what was not synced can still get lost later.
    kNothing,
    // Of each file, behind what was synced.
    kEnds,
    // Pages there, while later ones stay: a file system may write them in any order.
    kPages,
  };
  // After so many more writes and syncs; 0: now.
  void CutPower(uint32_t after, Loss loss);
  bool cut() const;
  // It is, or will be.
  bool ends_soon() const;
  // All stores on it are closed. `seed`: of what is left. True: pages are missing.
  bool Restart(uint64_t seed);

 private:
  class Files;

  explicit SimDisk(std::shared_ptr<Files> files);

  const std::shared_ptr<Files> files_;
};

}  // namespace belfry::sim
