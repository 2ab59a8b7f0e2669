// SPDX-License-Identifier: Apache-2.0
//
// Reads history from the copy that this node has, also while another node leads: what stands there
// was agreed on, and does not change. The copy may be a little behind, in what it has and in what
// retention has removed; what is not there, the leader is asked for.
//
// Threads: Confined to its owner; may block on the disk. Ownership: what it is given outlives it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/core/replay/message_log.h"
#include "broker/store/disk_reader.h"
#include "broker/store/rocks_store.h"

namespace belfry::replicas {

class CopyReader {
 public:
  // `face`: of handles in what it gives.
  CopyReader(store::RocksStore& store, core::MessageLog& face, core::MemoryBudget* budget,
             const Clock& clock, observability::Log& log)
      : store_(store), face_(face), reader_(store, topics_, counters_, budget, clock, log) {}

  // Not of values: only the leader has the recent ones. None: it is not here, or not yet.
  std::optional<core::ReadAnswer> Read(const core::ReadRequest& request);

 private:
  // As the copy has the log now; none: it has none of that epoch.
  Ref<store::DiskTopic> Find(const core::ReplayTopic& topic);
  void LearnNames();

  store::RocksStore& store_;
  core::MessageLog& face_;
  store::DiskTopics topics_;
  store::DiskCounters counters_;
  store::DiskReader reader_;
  // Numbers of topics, as of when one was looked for in vain.
  std::map<std::string, uint64_t, std::less<>> ids_;
};

}  // namespace belfry::replicas
