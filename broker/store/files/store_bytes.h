// SPDX-License-Identifier: Apache-2.0
//
// Fixed-width numbers in the files of a store, the highest byte first, so that keys sort as their
// numbers do.
//
// Threads: Confined to its owner. Errors: a Take beyond the end says so, and all that follow.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

namespace belfry::store {

template <std::unsigned_integral T>
void PutNumber(std::string& out, T number) {
  char bytes[sizeof(T)];
  for (size_t at = 0; at < sizeof(T); ++at) {
    bytes[at] = static_cast<char>(number >> (8 * (sizeof(T) - 1 - at)));
  }
  out.append(bytes, sizeof(T));
}

class BytesReader {
 public:
  explicit BytesReader(std::string_view bytes) : bytes_(bytes) {}

  template <std::unsigned_integral T>
  T Take() {
    T number = 0;
    for (const char byte : TakeBytes(sizeof(T))) {
      number = static_cast<T>(static_cast<uint64_t>(number) << 8 | static_cast<uint8_t>(byte));
    }
    return number;
  }
  std::string_view TakeBytes(size_t size) {
    if (size > bytes_.size()) {
      good_ = false;
      bytes_ = {};
      return {};
    }
    const std::string_view taken = bytes_.substr(0, size);
    bytes_.remove_prefix(size);
    return taken;
  }
  std::string_view rest() const { return bytes_; }
  bool good() const { return good_; }
  // Everything was there, and nothing is left.
  bool complete() const { return good_ && bytes_.empty(); }

 private:
  std::string_view bytes_;
  bool good_ = true;
};

}  // namespace belfry::store
