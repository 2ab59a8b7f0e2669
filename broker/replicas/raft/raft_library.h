// SPDX-License-Identifier: Apache-2.0
//
// libbelfry-raft.so: the raft core of etcd, and Go's runtime with it. That takes memory and threads
// from the moment it is loaded, so only nodes that replicate load it. It stays for the life of the
// process, which must not fork from then on.
//
// Threads: Load: Thread-safe. The functions: see raft_core_abi.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/replicas/raft/raft_core/raft_core_abi.h"
#include "common/status.h"

namespace belfry::replicas {

struct RaftLibrary {
  // From ../lib/belfry beside the program.
  static StatusOr<const RaftLibrary*> Load();

  // Runs `work` on this thread, from where the functions below cost little. They may stand no more
  // than some 20 KiB of stack below this call.
  template <class Work>
  void Enter(Work work) const {
    enter([](void* own) { (*static_cast<Work*>(own))(); }, &work);
  }

  // 0: the options do not go together.
  uintptr_t (*open)(const belfry_raft_options* options) = nullptr;
  void (*close)(uintptr_t core) = nullptr;
  void (*drive)(uintptr_t core, const uint8_t* in, size_t in_size, const uint8_t** out,
                size_t* out_size) = nullptr;
  void (*enter)(belfry_raft_work work, void* argument) = nullptr;
  // How many processors and bytes all cores together may use.
  void (*limit)(int processors, int64_t bytes) = nullptr;
  // For tests: chance in elections is the same each time.
  void (*seed)(int64_t seed) = nullptr;
};

}  // namespace belfry::replicas
