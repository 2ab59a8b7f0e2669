// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/raft_library.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <sys/prctl.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <system_error>

namespace belfry::replicas {
namespace {

constexpr int kProcessors = 2;
// Go's monitor thread polls every 20 µs while Go code is being called. Timer slack makes it wake
// less often. Threads inherit their slack from the one that loads the library.
constexpr unsigned long kRuntimeTimerSlackNs = 1'000'000;

// Null until the library is loaded.
std::atomic<belfry_raft_memory_fn> loaded_memory_function{nullptr};

template <class Function>
bool Find(void* library, const char* name, Function& function) {
  function = reinterpret_cast<Function>(dlsym(library, name));
  return function != nullptr;
}

StatusOr<RaftLibrary> Open() {
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  const std::string path = program.parent_path().parent_path() / "lib/belfry/libbelfry-raft.so";
  const int own_slack = prctl(PR_GET_TIMERSLACK);
  prctl(PR_SET_TIMERSLACK, kRuntimeTimerSlackNs);
  // The Go runtime cannot be unloaded.
  void* const handle = dlopen(path.c_str(), RTLD_NOW | RTLD_NODELETE);
  prctl(PR_SET_TIMERSLACK, static_cast<unsigned long>(std::max(own_slack, 0)));
  RaftLibrary library;
  if (handle == nullptr || !Find(handle, "belfry_raft_open", library.open) ||
      !Find(handle, "belfry_raft_close", library.close) ||
      !Find(handle, "belfry_raft_drive", library.drive) ||
      !Find(handle, "belfry_raft_enter", library.enter) ||
      !Find(handle, "belfry_raft_limit", library.limit) ||
      !Find(handle, "belfry_raft_memory", library.memory) ||
      !Find(handle, "belfry_raft_seed", library.seed)) {
    return FailedPrecondition(fmt::format(
        "cannot load the library for replicated topics: {}; reinstall the belfry package",
        dlerror()));
  }
  library.LimitMemory(INT64_MAX);
  loaded_memory_function = library.memory;
  return library;
}

}  // namespace

size_t RaftLibrary::MemoryBytes() {
  const belfry_raft_memory_fn function = loaded_memory_function;
  return function == nullptr ? 0 : function();
}

void RaftLibrary::LimitMemory(size_t bytes) const {
  limit(kProcessors, static_cast<int64_t>(bytes));
}

StatusOr<const RaftLibrary*> RaftLibrary::Load() {
  static const StatusOr<RaftLibrary> library = Open();
  if (!library.ok()) return library.status();
  return &*library;
}

}  // namespace belfry::replicas
