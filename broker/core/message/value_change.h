// SPDX-License-Identifier: Apache-2.0
//
// The headers by which a message changes its key's entry. Every client can send them:
//     belfry-if: any       only if the topic is a key-value store, whatever the entry is
//     belfry-if: absent    only if the key has no value
//     belfry-if: ID        only if the message with this id is still the value
//     belfry-add: 5        adds to the value, a whole number; the sum becomes the payload
//     belfry-ttl: 30s      removes the value after this time
//     belfry-hold: 10s HOLDER   keeps the entry while a client subscribes to HOLDER, and for this
//                               time afterwards. An empty payload releases the hold
//     belfry-lease: new    with belfry-hold: only if no other client has the key
//     belfry-renew: ID     with belfry-hold: keeps the payload of the holder's write ID or later
//
// Threads: values. Errors: Of returns nullopt for an invalid header or combination.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/core/message/position.h"
#include "common/clock.h"
#include "common/headers.h"
#include "common/wire/message_view.h"

namespace belfry::core {

// One belfry-hold header. The views point into the header.
struct Hold {
  static constexpr Duration kLeaveAfterMin = std::chrono::seconds(1);
  static constexpr Duration kLeaveAfterMax = std::chrono::hours(1);
  // Each join and each leave stores the whole value again, with all its holders.
  static constexpr size_t kPayloadBytesMax = 16 << 10;
  static constexpr size_t kHoldersMax = 100;

  std::string_view text;
  Duration leave_after{0};
  // A topic of client_topics.h.
  std::string_view holder;

  static std::optional<Hold> Parse(std::string_view text);
};
// Returns the holds of a stored entry.
std::vector<Hold> HoldsOf(const wire::HeadersView& headers);

struct ValueChange {
  // Ten years, far from any clock overflow.
  static constexpr Duration kTtlMax = std::chrono::hours(24 * 3650);

  // True if there is a belfry-if header, even "any".
  bool conditional = false;
  bool if_absent = false;
  std::optional<Position> if_value{};
  std::optional<int64_t> add{};
  // 0 means that the entry does not expire.
  Duration ttl{0};
  std::optional<Hold> hold{};
  bool lease = false;
  std::optional<Position> renews{};

  static std::optional<ValueChange> Of(const wire::HeadersView& headers);
};

// Returns true if this header name requests a ValueChange.
inline bool ChangesValue(std::string_view header) {
  return header.starts_with("belfry-") &&
         (header == kValueIfHeader || header == kValueAddHeader || header == kValueTtlHeader ||
          header == kHoldHeader || header == kLeaseHeader || header == kRenewHeader);
}

// Whether this message to a key-value topic removes its key's entry, or a holder of it.
bool IsRemoval(std::string_view payload, const wire::HeadersView& headers);

// Parses a payload as an integer.
std::optional<int64_t> ParseSum(std::string_view payload);

}  // namespace belfry::core
