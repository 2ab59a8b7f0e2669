// SPDX-License-Identifier: Apache-2.0
//
// Ends the process when node.data_dir is replaced under it: when a directory of its stores is
// moved, deleted or hidden by a mount, or when one with data takes its place under a broker that
// has stored nothing yet, or when a store is copied into it. The next start opens whatever is at
// the path. While the guard lives, it is the check behind store::CheckPaths, and belfry restore
// refuses the directory.
//
// Lifecycle: one in a process; it outlives the stores. Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "broker/observability/logging.h"
#include "common/clock.h"
#include "common/data_dir_claim.h"
#include "common/mutex.h"

namespace belfry::daemon {

class DataDirGuard {
 public:
  DataDirGuard(const std::string& data_dir, observability::Log& log);
  ~DataDirGuard();
  DataDirGuard(const DataDirGuard&) = delete;
  DataDirGuard& operator=(const DataDirGuard&) = delete;

  // Looks for a store that was copied here. Call about once a second, on one thread.
  void CheckStore(bool is_open);

 private:
  // The mount's ID, and the device's major and minor number.
  using Volume = std::tuple<uint64_t, uint32_t, uint32_t>;

  Volume FindVolume() const;
  uint64_t FindInode() const;
  bool HasData() const;
  void Check();
  [[noreturn]] void Exit(const std::string& directory);

  const std::string data_dir_;
  observability::Log& log_;
  const DataDirClaim claim_;
  const int64_t started_unix_us_ = SystemClock().WallUnixMicros();
  // The size of the copied store at the last CheckStore.
  std::optional<uint64_t> copied_bytes_;
  Mutex mutex_;
  Volume volume_ BELFRY_GUARDED_BY(mutex_);
  uint64_t inode_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::daemon
