// SPDX-License-Identifier: Apache-2.0
//
// Appends protobuf fields, for the few messages that have no generated code in this library.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/wire/wire_reader.h"
#include "common/wire/wire_writer.h"

namespace belfry::client {

inline void PutVarint(std::string& out, uint64_t value) {
  char bytes[10];
  wire::WireWriter writer(bytes);
  writer.Varint(value);
  out.append(bytes, writer.at());
}

inline void PutNumber(std::string& out, uint32_t field, uint64_t value) {
  PutVarint(out, uint64_t{field} << 3);
  PutVarint(out, value);
}

inline void PutBytes(std::string& out, uint32_t field, std::string_view bytes) {
  PutVarint(out, uint64_t{field} << 3 | static_cast<uint8_t>(wire::WireType::kBytes));
  PutVarint(out, bytes.size());
  out.append(bytes);
}

}  // namespace belfry::client
