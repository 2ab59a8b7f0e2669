// SPDX-License-Identifier: Apache-2.0
//
// A topic's replication factor, as far as this node knows. A node's settings say 1 until the
// cluster's settings arrive, so the number alone never justifies a single-replica log.
//
// Threads: values.
#pragma once

#include <cstdint>

namespace belfry::replicas {

struct ReplicaCount {
  enum class State : uint8_t {
    // The cluster has recorded the count.
    kDecided,
    // The cluster is forming, and records the count once all of its nodes have joined.
    kExpected,
    // The cluster is not bootstrapped, this node has lost its settings file or has restored an old
    // one, or a storage node that has not started yet may hold a backup of the topic.
    kUnknown,
  };

  State state = State::kUnknown;
  // Meaningless while the state is kUnknown.
  uint64_t count = 0;

  static ReplicaCount Decided(uint64_t count) { return {State::kDecided, count}; }
  bool decided() const { return state == State::kDecided; }
  bool known() const { return state != State::kUnknown; }
};

}  // namespace belfry::replicas
