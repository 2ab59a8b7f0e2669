// SPDX-License-Identifier: Apache-2.0
//
// Hands over logs that this node has, in its own store or as the leader of a group, when the
// settings want them in another place. That place asks for them (arriving_logs.h). A log is sealed
// before its last rows are sent, and deleted when the other place reports that it has them all.
//
// Threads: Thread-safe; Answer blocks on the stores, and its calls come one after the other.
// Ownership: the arguments of the constructor outlive the object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/moves/places.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/store/topic_catalog.h"

namespace belfry::replicas {

struct MoveSizes {
  // Of the rows in one answer: about as much as one write of a group.
  size_t part_bytes = 1 << 20;
  // Smaller logs are not copied before the settings change: they move in no time.
  size_t ahead_bytes = 256 << 10;
};

class LeavingLogs {
 public:
  LeavingLogs(const Places& cluster, store::TopicCatalog& topics, MoveSizes sizes = {})
      : cluster_(cluster), topics_(topics), sizes_(sizes) {}

  // Settings that may hold soon.
  void Prepare(CopyRules::Rules next);
  peer::v1::LeavingLogs Answer(const peer::v1::LookLeaving& question);

 private:
  // Names of the logs in the store that the rules want in `place`, sorted.
  static std::vector<std::string> Of(uint32_t place, const store::TopicRules& rules,
                                     store::TopicStore& store);

  const Places& cluster_;
  store::TopicCatalog& topics_;
  const MoveSizes sizes_;
  CopyRules copies_;
  Mutex mutex_;
  CopyRules::Rules next_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
