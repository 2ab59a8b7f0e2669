// SPDX-License-Identifier: Apache-2.0
//
// What Client::EnsureTopics declares. Fields that are not given stay as they are.
//
// Threads: a value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "belfry/options_layout.h"

namespace belfry {

// The settings of a topic.
struct BELFRY_OPTIONS TopicOptions {
  // Where messages are stored.
  enum class Replay : uint8_t {
    // In memory: they are lost when the node restarts.
    kMemory,
    // On disk.
    kDisk,
  };
  // When a message on disk counts as stored.
  enum class Durability : uint8_t {
    // After it has been synced to the disk.
    kSync,
    // Before that, so a power cut may lose the latest messages.
    kAsync,
  };

  // Makes it a replay topic.
  std::optional<Replay> replay{};
  // The durability of a topic on disk.
  std::optional<Durability> durability{};
  // The maximum age of stored messages; 0: no limit.
  std::optional<std::chrono::milliseconds> retain_age{};
  // The maximum size of stored messages; 0: no limit.
  std::optional<uint64_t> retain_bytes{};
  // The maximum number of stored messages; 0: no limit.
  std::optional<uint64_t> retain_messages{};
  // The replication factor: 1, 3 or 5.
  std::optional<uint32_t> replicas{};
  // So many keys may have a value.
  std::optional<uint32_t> keys{};
  // For the library; leave it as it is.
  OptionsLayout<TopicOptions> layout{};
};

}  // namespace belfry
