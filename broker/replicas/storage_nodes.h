// SPDX-License-Identifier: Apache-2.0
//
// The storage nodes: the nodes that hold replicas. Initially they are the homes (remote/homes.h).
// `belfry cluster add` and `belfry cluster remove` change them.
//
// Threads: Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/replicas/remote/homes.h"
#include "broker/replicas/remote/shard_map.h"
#include "common/mutex.h"

namespace belfry::replicas {

class StorageNodes {
 public:
  // `homes` is empty until the cluster has decided. If `keepers` is empty, the homes are used.
  StorageNodes(std::string node_id, const std::vector<std::string>& homes,
               const std::vector<std::string>& keepers, const ShardMap::Zones& zones = {})
      : node_id_(std::move(node_id)),
        homes_(homes),
        map_(std::make_shared<const ShardMap>(keepers.empty() ? homes : keepers, zones)),
        changed_(!keepers.empty()) {}

  // Only the first call with a non-empty list takes effect.
  void SetHomes(const std::vector<std::string>& nodes) {
    const MutexLock lock(mutex_);
    if (nodes.empty() || homes_.get() != nullptr) return;
    homes_.Decide(nodes);
    if (!changed_) map_ = std::make_shared<const ShardMap>(nodes);
  }
  void Set(const std::vector<std::string>& nodes, const ShardMap::Zones& zones = {}) {
    auto next = std::make_shared<const ShardMap>(nodes, zones);
    const MutexLock lock(mutex_);
    if (map_->nodes() == next->nodes() && map_->zones() == zones) return;
    changed_ = changed_ || map_->nodes() != next->nodes();
    map_ = std::move(next);
  }

  const Homes& homes() const { return homes_; }
  // Returns the same object until the nodes or their zones change.
  std::shared_ptr<const ShardMap> map() const {
    const MutexLock lock(mutex_);
    return map_;
  }
  // Returns true if the storage nodes differ from the homes, or ever did.
  bool changed() const {
    const MutexLock lock(mutex_);
    return changed_;
  }
  bool HasThisNode() const { return map()->Has(node_id_); }
  bool HasThisNode(uint32_t group) const {
    return std::ranges::count(map()->KeepersOf(group), node_id_) != 0;
  }

 private:
  const std::string node_id_;
  Homes homes_;
  mutable Mutex mutex_;
  std::shared_ptr<const ShardMap> map_ BELFRY_GUARDED_BY(mutex_);
  bool changed_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
