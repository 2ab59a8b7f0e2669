// SPDX-License-Identifier: Apache-2.0
//
// How many replicas a topic has, as far as this node knows. A node's settings say 1 until they are
// told otherwise, so that number alone never allows a log on a single disk.
//
// Threads: values.
#pragma once

#include <cstdint>

namespace belfry::replicas {

struct ReplicaCount {
  enum class State : uint8_t {
    // The cluster has recorded it.
    kDecided,
    // The cluster is forming, and records it when all of its nodes have been there.
    kExpected,
    // The cluster has not been founded, or this node has lost its record.
    kUnknown,
  };

  State state = State::kUnknown;
  // Without a meaning while the state is kUnknown.
  uint64_t count = 0;

  static ReplicaCount Decided(uint64_t count) { return {State::kDecided, count}; }
  bool decided() const { return state == State::kDecided; }
  bool known() const { return state != State::kUnknown; }
};

}  // namespace belfry::replicas
