// SPDX-License-Identifier: Apache-2.0
//
// Reads history from the local replica, even on a follower: its messages are committed and never
// change. The replica may lag slightly, in new messages and in what retention has removed. The
// caller asks the leader for anything that the replica lacks.
//
// Threads: Confined to its owner; may block on the disk. Ownership: the constructor's arguments
// outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/core/replay/message_log.h"
#include "broker/store/disk/disk_reader.h"
#include "broker/store/rocks/rocks_store.h"

namespace belfry::replicas {

class ReplicaReader {
 public:
  // `face` is the log that the topic handles in its answers point to.
  ReplicaReader(store::RocksStore& store, core::MessageLog& face, core::MemoryBudget* budget,
                const Clock& clock, observability::Log& log)
      : store_(store), face_(face), reader_(store, topics_, counters_, budget, clock, log) {}

  // Returns nullopt if the replica lacks the messages. Do not use it for key-value entries, because
  // only the leader has the recent ones.
  std::optional<core::ReadAnswer> Read(const core::ReadRequest& request);

 private:
  // Returns the topic's current state in the replica, or null if the replica lacks that epoch.
  Ref<store::DiskTopic> Find(const core::ReplayTopic& topic);
  // Reads the rows of new topics, and now and then all rows: that drops the names of deleted
  // topics, and finds a topic that was stored after ones with higher ids.
  void LearnNames();

  store::RocksStore& store_;
  core::MessageLog& face_;
  // Has only the topic that is being read.
  store::DiskTopics topics_;
  store::DiskCounters counters_;
  store::DiskReader reader_;
  std::map<std::string, uint64_t, std::less<>> ids_;
  uint64_t next_id_ = 0;
  // Failed lookups and new topics use this up, so that reading all rows costs each of them little.
  int64_t rows_until_reload_ = 0;
};

}  // namespace belfry::replicas
