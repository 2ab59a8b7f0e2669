// SPDX-License-Identifier: Apache-2.0
//
// The homes: the nodes that store single-replica topics. Each such topic stays on one home. A
// cluster chooses its homes once, and until then no such topic has a log.
//
// Threads: Thread-safe, but only one thread calls Decide. The map lives as long as this object.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/remote/shard_map.h"

namespace belfry::replicas {

class Homes {
 public:
  // `nodes` is empty if the cluster has not decided yet.
  explicit Homes(const std::vector<std::string>& nodes) { Decide(nodes); }

  void Decide(const std::vector<std::string>& nodes) {
    if (nodes.empty() || map_ != nullptr) return;
    map_ = std::make_unique<const ShardMap>(nodes);
    decided_.store(map_.get(), std::memory_order_release);
  }
  // Returns null until the homes are decided.
  const ShardMap* get() const { return decided_.load(std::memory_order_acquire); }

  // Returns the topic's home. Empty until the homes are decided.
  std::string_view OwnerOf(std::string_view topic) const {
    const ShardMap* const map = get();
    return map == nullptr ? std::string_view() : map->OwnerOf(topic);
  }

 private:
  std::unique_ptr<const ShardMap> map_;
  std::atomic<const ShardMap*> decided_{nullptr};
};

}  // namespace belfry::replicas
