// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/narrow_paths.h"

#include <algorithm>
#include <utility>

namespace belfry::reactor {

NarrowPaths& NarrowPaths::OfProcess() {
  // Never destroyed: a client in a global variable uses it while the process exits.
  static NarrowPaths& paths = *new NarrowPaths;
  return paths;
}

size_t NarrowPaths::PacketBytes(std::string_view host, Instant now) {
  // Skip the lock in the common case that no path was ever narrowed.
  if (found() == 0) return 0;
  MutexLock lock(mutex_);
  const auto path = paths_.find(host);
  if (path == paths_.end()) return 0;
  if (now - path->second.since < kForgetAfter) return path->second.packet_bytes;
  paths_.erase(path);
  return 0;
}

void NarrowPaths::Narrow(std::string_view host, size_t packet_bytes, Instant now) {
  MutexLock lock(mutex_);
  const auto known = paths_.find(host);
  // Another connection has already reported this loss.
  if (known != paths_.end() && known->second.packet_bytes != packet_bytes) return;
  const size_t next = packet_bytes == 0 ? kFirstBytes : std::max(packet_bytes / 2, kLeastBytes);
  if (known == paths_.end() && paths_.size() >= kHostsMax) {
    paths_.erase(std::min_element(paths_.begin(), paths_.end(), [](const auto& a, const auto& b) {
      return a.second.since < b.second.since;
    }));
  }
  paths_[std::string(host)] = {next, now};
  found_.fetch_add(1, std::memory_order_relaxed);
  if (news_.size() < kHostsMax) news_.emplace_back(host);
}

std::vector<std::string> NarrowPaths::TakeNews() {
  MutexLock lock(mutex_);
  return std::exchange(news_, {});
}

}  // namespace belfry::reactor
