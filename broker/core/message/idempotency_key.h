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
#include <optional>
#include <string_view>

#include "common/wire/message_view.h"
#include "common/wire/restored_key.h"

namespace belfry::core {

inline constexpr size_t kIdempotencyKeyBytesMax = 256;

struct IdempotencyKey {
  using Name = std::array<char, 16>;

  // Names are cryptographic hashes, so that one user cannot suppress the messages of another. They
  // are part of the stored format.
  static Name NameOf(std::string_view user, std::string_view key);
  // A digest of what tells the messages of a series apart: all but their trace context.
  static Name ContentOf(const wire::PublishView& publish);
  static bool IsValid(const wire::PublishView& publish);
  // Requires a valid key.
  static IdempotencyKey Of(std::string_view user, const wire::PublishView& publish);

  // The index in Append::records.
  uint32_t record = 0;
  Name name{};
  // The user gave exactly this key, so no alias stands for it.
  bool is_chosen = false;
  // Another name under which the same content counts as stored. For a message of a series, that is
  // KEY:N, which release 0.6 stored.
  std::optional<Name> alias{};
  std::optional<wire::RestoredKey> restored{};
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
