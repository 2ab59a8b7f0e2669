// SPDX-License-Identifier: Apache-2.0
//
// Writes the tip on a thread of its own, beside the sync of the next group: the tip then trails by
// one group, and costs what it takes longer than that sync.
//
// Lifecycle: Close ends it in order. Threads: Thread-safe; its own is store-tip. Errors: a failed
// write ends the process.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "broker/observability/logging.h"
#include "broker/store/recovery/tip_file.h"
#include "common/mutex.h"

namespace belfry::store {

class TipKeeper {
 public:
  TipKeeper(std::unique_ptr<TipFile> file, std::string path, uint64_t store, uint64_t sequence,
            observability::Log& log);
  ~TipKeeper() { End(); }

  // This much is synced now.
  void Announce(uint64_t sequence);
  // Returns once the tip says at least this.
  void WaitFor(uint64_t sequence);
  // The store is at rest at `sequence`: the tip says so, and nothing comes after it.
  void Close(uint64_t sequence);

 private:
  void Run();
  void End();
  void Write(uint64_t sequence, bool clean);

  const std::unique_ptr<TipFile> file_;
  const std::string path_;
  const uint64_t store_;
  observability::Log& log_;

  Mutex mutex_;
  Condition changed_;
  uint64_t wanted_ BELFRY_GUARDED_BY(mutex_);
  uint64_t written_ BELFRY_GUARDED_BY(mutex_);
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace belfry::store
