// SPDX-License-Identifier: Apache-2.0
//
// Raft messages that wait until the connection to their node takes them, in order. The queue of
// each node is bounded: raft sends again what is dropped.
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
  // True: the queue was empty, so the caller has to ask for a Flush.
  bool Add(const std::string& node_id, GroupId group, MemberId from, std::string_view message);
  void Flush(cluster::Mesh& mesh);

 private:
  struct Queue {
    // Each an encoded peer::v1::ReplicaMessage.
    std::deque<std::string> messages;
    size_t bytes = 0;
  };

  Mutex mutex_;
  std::map<std::string, Queue> queues_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
