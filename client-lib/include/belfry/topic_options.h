// SPDX-License-Identifier: Apache-2.0
//
// The topic settings that Client::EnsureTopics declares. Unset fields keep their current values.
//
// Threads: a value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace belfry {

// The settings of a topic.
struct TopicOptions {
  // Where messages are stored.
  enum class Replay : uint8_t {
    // In memory. Messages are lost when the node restarts.
    kMemory,
    // On disk.
    kDisk,
  };
  // When a message on disk counts as stored.
  enum class Durability : uint8_t {
    // After the message has been synced to disk.
    kSync,
    // Before the sync, so a power failure may lose the latest messages.
    kAsync,
  };

  // Makes the topic a replay topic.
  std::optional<Replay> replay{};
  // The durability of a topic on disk.
  std::optional<Durability> durability{};
  // The maximum age of stored messages; 0 means no limit.
  std::optional<std::chrono::milliseconds> retain_age{};
  // The maximum size of stored messages; 0 means no limit.
  std::optional<uint64_t> retain_bytes{};
  // The maximum number of stored messages; 0 means no limit.
  std::optional<uint64_t> retain_messages{};
  // The replication factor: 1, 3 or 5.
  std::optional<uint32_t> replicas{};
  // The maximum number of keys per topic.
  std::optional<uint32_t> keys{};
};

}  // namespace belfry
