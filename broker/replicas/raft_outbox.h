// SPDX-License-Identifier: Apache-2.0
//
// Queues outgoing Raft messages, in order, until the connection to their node accepts them. Each
// node's queue is bounded; Raft resends the messages that are dropped.
//
// Threads: Thread-safe; Flush on the mesh's reactor.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "broker/cluster/mesh.h"
#include "broker/replicas/raft/raft_log.h"
#include "common/mutex.h"

namespace belfry::replicas {

class RaftOutbox {
 public:
  // Returns true if the queue was empty, in which case the caller must schedule a Flush.
  bool Add(const std::string& node_id, GroupId group, MemberId from, std::string_view message);
  void Flush(cluster::Mesh& mesh);

 private:
  struct Queue {
    // Encoded peer::v1::ReplicaMessage values.
    std::deque<std::string> messages;
    size_t bytes = 0;
  };

  Mutex mutex_;
  std::map<std::string, Queue> queues_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
