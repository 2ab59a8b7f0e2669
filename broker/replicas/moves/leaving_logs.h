// SPDX-License-Identifier: Apache-2.0
//
// The source of log moves. Hands over logs from this node's own store, or from a shard that it
// leads, when the settings assign them to another place. The destination pulls them
// (arriving_logs.h). A log is sealed before its last rows are sent, and deleted once the
// destination reports that it has all of them. The rows of forgotten topics follow the last log.
//
// Threads: Thread-safe, but calls of Answer must not overlap; Answer blocks on the stores.
// Ownership: the constructor's arguments outlive the object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/moves/places.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/store/settings/topic_catalog.h"

namespace belfry::replicas {

struct MoveSizes {
  // Bytes of rows in one answer, about the size of one write to a shard.
  size_t part_bytes = 1 << 20;
  // Smaller logs move quickly, so they are not fetched before the settings change.
  size_t ahead_bytes = 256 << 10;
};

class LeavingLogs {
 public:
  LeavingLogs(const Places& cluster, store::TopicCatalog& topics, MoveSizes sizes = {})
      : cluster_(cluster), topics_(topics), sizes_(sizes) {}

  // Sets the pending settings, which apply to requests that fetch in advance.
  void Prepare(PlacementCache::Rules next);
  // Deletes the logs that the destination has in full, and returns the next rows of the others.
  peer::v1::LeavingLogs Answer(const peer::v1::LookLeaving& question);

 private:
  // Returns the sorted names of the logs in `store` that `rules` assign to `place`.
  static std::vector<std::string> Of(uint32_t place, const store::TopicRules& rules,
                                     store::TopicStore& store);

  const Places& cluster_;
  store::TopicCatalog& topics_;
  const MoveSizes sizes_;
  PlacementCache copies_;
  Mutex mutex_;
  PlacementCache::Rules next_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
