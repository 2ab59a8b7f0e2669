// SPDX-License-Identifier: Apache-2.0
//
// An idempotency key on its way from a backup to a running broker: belfryd lists it, and belfry
// restore --topic sends it with its message, as Publish.restored_idempotency_key.
//
// Threads: a value.
#pragma once

#include <array>
#include <bit>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

namespace belfry::wire {

// How long a key deduplicates after its first publish. A duplicate does not extend the window.
inline constexpr std::chrono::microseconds kIdempotencyWindow = std::chrono::hours(1);

// The encoding is the object's bytes. The fields are those of store::FirstPublish.
struct RestoredKey {
  static std::optional<RestoredKey> Decode(std::string_view bytes) {
    RestoredKey key;
    if (bytes.size() != sizeof(key)) return std::nullopt;
    std::memcpy(&key, bytes.data(), sizeof(key));
    return key;
  }
  std::string Encode() const { return {reinterpret_cast<const char*>(this), sizeof(*this)}; }

  std::array<char, 16> name{};
  uint64_t content = 0;
  int64_t sum = 0;
  // The time since the key's first publish.
  uint32_t age_ms = 0;
  uint16_t has_sum = 0;
  uint16_t is_chosen = 0;
};
static_assert(std::has_unique_object_representations_v<RestoredKey>);
static_assert(std::endian::native == std::endian::little);

}  // namespace belfry::wire
