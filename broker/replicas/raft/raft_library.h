// SPDX-License-Identifier: Apache-2.0
//
// Loads libbelfry-raft.so, which contains etcd's Raft core and the Go runtime. The runtime takes
// memory and threads as soon as it is loaded, so only nodes that replicate load it. The library is
// never unloaded, and the process must not fork after loading it.
//
// Threads: Thread-safe (Load). raft_core_abi.h has the rules for the library's functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/replicas/raft/raft_core/raft_core_abi.h"
#include "common/status.h"

namespace belfry::replicas {

struct RaftLibrary {
  // Loads the library once, from ../lib/belfry relative to the program's directory.
  static StatusOr<const RaftLibrary*> Load();
  // Returns the memory of the Go runtime, or 0 if the library is not loaded.
  static size_t MemoryBytes();
  // Sets a soft limit: near it Go collects garbage more often, but no allocation fails.
  void LimitMemory(size_t bytes) const;

  // Runs `work` on this thread inside one Go callback, which makes calls of the functions below
  // cheap. `work` must make those calls within about 20 KiB of stack from here.
  template <class Work>
  void Enter(Work work) const {
    enter([](void* own) { (*static_cast<Work*>(own))(); }, &work);
  }

  // raft_core_abi.h describes these functions.
  belfry_raft_open_fn open = nullptr;
  belfry_raft_close_fn close = nullptr;
  belfry_raft_drive_fn drive = nullptr;
  belfry_raft_enter_fn enter = nullptr;
  belfry_raft_limit_fn limit = nullptr;
  belfry_raft_memory_fn memory = nullptr;
  belfry_raft_seed_fn seed = nullptr;
};

}  // namespace belfry::replicas
