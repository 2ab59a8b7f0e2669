// SPDX-License-Identifier: Apache-2.0
//
// The encoding in which a log moves (moving_log.h). Rows keep the old store's encoding.
//
//     rows = format:4 store:8 (kind:1 key_size:2 key value_size:4 value)*
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/store/files/store_bytes.h"

namespace belfry::store {

enum class MovingRow : char {
  // A topic, before its other rows.
  kTopic = 'T',
  kEnd = 'E',
  kBatch = 'B',
  // The messages before this offset are corrupt.
  kHole = 'H',
  // A producer, or an idempotency key.
  kProducer = 'P',
  kValue = 'V',
  // The topic is complete: begin:8 [ahead:8], as ReplayTopic::begin and DiskTopic::moved_ahead_us.
  kWhole = 'W',

  // Release 0.6 reads none of these.
  //
  // The old store's retention clock, before all other rows.
  kClock = 'C',
  // MovingPlace::copied_keys, after the keys.
  kCopiedKeys = 'K',
  // A forgotten topic.
  kForgotten = 'G',
};

inline void PutRow(std::string& rows, MovingRow kind, std::string_view key,
                   std::string_view value) {
  rows += static_cast<char>(kind);
  PutNumber(rows, static_cast<uint16_t>(key.size()));
  rows += key;
  PutNumber(rows, static_cast<uint32_t>(value.size()));
  rows += value;
}

}  // namespace belfry::store
