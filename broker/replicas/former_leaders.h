// SPDX-License-Identifier: Apache-2.0
//
// Remembers from which nodes this one has taken shards over (core::Takeover). In-memory topics end
// with their node, and a reader's checkpoint does not name a node that was down at the time. The
// successor's record is then the only trace of what that node may have stored.
//
// Threads: Thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/core/replay/replay_topic.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/store/log/topic_store.h"
#include "common/mutex.h"

namespace belfry::replicas {

class FormerLeaders {
 public:
  // Notes which shards another node leads.
  void Observe(const peer::v1::Service& service);
  // Call before this node serves the shard. `memory` is its in-memory store.
  void OnLeading(uint32_t shard, uint64_t term, store::TopicStore& memory);
  std::vector<core::Takeover> takeovers() const;

 private:
  // Beyond this number, the oldest takeover counts as one from an unknown node.
  static constexpr size_t kTakeoversMax = 32;

  struct Leader {
    uint64_t term = 0;
    uint64_t memory_store = 0;
  };

  mutable Mutex mutex_;
  // The last known leader of each shard.
  std::array<Leader, ShardMap::kGroups + 1> leaders_ BELFRY_GUARDED_BY(mutex_){};
  // The latest from each store, oldest first.
  std::vector<core::Takeover> takeovers_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
