// SPDX-License-Identifier: Apache-2.0
//
// What Client::EnsureTopics declares. Fields that are not given stay as they are.
//
// Threads: a value.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace belfry {

struct TopicOptions {
  enum class Replay : uint8_t { kMemory, kDisk };
  enum class Durability : uint8_t { kSync, kAsync };

  std::optional<Replay> replay{};
  std::optional<Durability> durability{};
  // 0: no limit.
  std::optional<std::chrono::milliseconds> retain_age{};
  std::optional<uint64_t> retain_bytes{};
  std::optional<uint64_t> retain_messages{};
  // 1, 3 or 5.
  std::optional<uint32_t> replicas{};
  // So many keys may have a value.
  std::optional<uint32_t> keys{};
};

}  // namespace belfry
