// SPDX-License-Identifier: Apache-2.0
//
// The header fields of one call, collected within limits and kept in one piece of memory.
//
// Threads: Confined to its stream. Units: bytes. Fails: Count returns false for all that comes
// after a limit was crossed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "net/rpc/connection_limits.h"

namespace belfry::rpc {

class Metadata {
 public:
  // Every field is counted, also those that are not kept.
  [[nodiscard]] bool Count(std::string_view name, std::string_view value,
                           const ConnectionLimits& limits);
  void Keep(std::string_view name, std::string_view value);
  // A block is complete: lets go of spare memory.
  void Finish();

  // The first value of that name, empty if absent.
  std::string_view Find(std::string_view name) const;
  // Whether "content-type" names gRPC with protobuf.
  bool OfGrpc() const;
  size_t held_bytes() const { return bytes_.size() + entries_.size() * sizeof(Entry); }
  bool over_limit() const { return over_limit_; }

 private:
  struct Entry {
    uint32_t offset;
    uint32_t name_bytes;
    uint32_t value_bytes;
  };

  std::string bytes_;  // name, value, name, value, ...
  std::vector<Entry> entries_;
  size_t counted_bytes_ = 0;
  size_t counted_entries_ = 0;
  bool over_limit_ = false;
};

}  // namespace belfry::rpc
