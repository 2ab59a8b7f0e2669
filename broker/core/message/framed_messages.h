// SPDX-License-Identifier: Apache-2.0
//
// The encoding of the repeated messages in a belfry.v1.Deliver. Several messages are kept
// contiguously in this form, so that they go to the wire unchanged.
//
//     (0x12 varint(size) message)*        0x12: field 2, length-delimited
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/wire/wire_reader.h"

namespace belfry::core {

inline constexpr uint32_t kMessagesField = 2;

// Calls visit(std::string_view message) for each message in order, until it returns false. Returns
// false on reaching malformed bytes.
template <class Visit>
bool ForEachFramedRecord(std::string_view bytes, Visit&& visit) {
  wire::WireReader reader(bytes);
  while (!reader.done()) {
    uint32_t field;
    wire::WireType type;
    std::string_view record;
    const bool framed = reader.ReadTag(&field, &type) && field == kMessagesField &&
                        type == wire::WireType::kBytes && reader.ReadBytes(&record);
    if (!framed) return false;
    if (!visit(record)) return true;
  }
  return true;
}

}  // namespace belfry::core
