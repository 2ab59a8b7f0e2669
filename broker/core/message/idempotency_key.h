// SPDX-License-Identifier: Apache-2.0
//
// An idempotency key as a log stores it (ADR 0043). The key travels beside its record and is never
// part of the message.
//
// Threads: values and pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace belfry::core {

inline constexpr size_t kIdempotencyKeyBytesMax = 256;

struct IdempotencyKey {
  using Name = std::array<char, 16>;

  // Returns a cryptographic hash, so that one user cannot suppress the messages of another. The
  // hash is part of the stored format.
  static Name NameOf(std::string_view user, std::string_view key);

  // The index in Append::records.
  uint32_t record = 0;
  Name name{};
};

// How a log has handled a message's idempotency key.
enum class Idempotency : uint8_t {
  // The message has no key, or the key was ignored.
  kNone,
  // This publish has stored the message and the key.
  kFirst,
  // An earlier publish with the key has stored the message.
  kDuplicate,
};

}  // namespace belfry::core
