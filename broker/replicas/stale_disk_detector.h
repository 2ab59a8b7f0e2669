// SPDX-License-Identifier: Apache-2.0
//
// Detects Raft members that have restarted from a stale disk, and so have forgotten votes or
// entries. Each member announces a mark, a counter that rises with its promises
// (StoredRaftLog::mark). A member is stale if its new process starts at or below the last mark seen
// from it. Its Raft messages are then ignored.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/membership.h"
#include "broker/observability/logging.h"

namespace belfry::replicas {

class StaleDiskDetector {
 public:
  explicit StaleDiskDetector(observability::Log& log) : log_(log) {}

  // Restores the marks from the text() that an earlier process stored.
  void Load(const std::string& text);
  std::string text() const;
  // Returns true if text() has changed since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }
  // Records the node's mark. Returns false if the node has restarted from a stale disk.
  bool Meet(const cluster::Member& node);
  // Returns the number of stale members.
  size_t forgetful() const { return forgetful_.size(); }
  // Lists the stale members in this node's announcement, so that they learn of it.
  void FillService(peer::v1::Service& service) const;

 private:
  struct Mark {
    // cluster::Member::incarnation
    uint64_t life = 0;
    uint64_t mark = 0;
    bool operator==(const Mark&) const = default;
  };

  observability::Log& log_;
  std::map<uint64_t, Mark> marks_;
  std::set<uint64_t> forgetful_;
  bool changed_ = false;
};

}  // namespace belfry::replicas
