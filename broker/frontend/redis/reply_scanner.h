// SPDX-License-Identifier: Apache-2.0
//
// Finds the ends of RESP2 and RESP3 replies in a byte stream, without buffering them.
//
// Threads: Confined to its connection. Units: bytes. Fails: kError if the bytes are not valid RESP;
// the scanner is unusable afterwards. Source: the RESP3 specification.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace belfry::frontend::redis {

class ReplyScanner {
 public:
  enum class Outcome : uint8_t {
    // The reply continues after these bytes.
    kPart,
    // The reply ends here.
    kReply,
    // A push message ends here.
    kPush,
    kError,
  };

  // Scans to the end of the current reply or of `bytes`, and sets *taken to the bytes consumed.
  Outcome Scan(std::string_view bytes, size_t* taken);
  // If `split` is true, an array reply ends after its header, and each element is scanned as a
  // reply of its own. Call this only between replies.
  void SplitArray(bool split) { splits_array_ = split; }
  // The number of elements of the array that was just split.
  uint64_t elements() const { return elements_; }
  // Whether a reply has been scanned only in part.
  bool halfway() const { return values_left_ != 0; }
  // The type byte of the current reply, or of the one that just ended: '+', '-', '*', …
  char kind() const { return kind_; }

 private:
  enum class Within : uint8_t { kKind, kLine, kNumber, kBytes };

  // Consumes a value's type byte. Returns false for an unknown type.
  bool TakeKind(char kind);
  // Consumes one character of a size. Returns false if the size is invalid.
  bool TakeDigit(char c);
  // Handles the complete size of a string or a collection.
  void TakeSize();
  void EndValue() {
    within_ = Within::kKind;
    --values_left_;
  }

  Within within_ = Within::kKind;
  // The values left in the reply. One counter instead of a stack allows any depth of nesting.
  uint64_t values_left_ = 0;
  bool splits_array_ = false;
  uint64_t elements_ = 0;
  char kind_ = 0;
  char value_kind_ = 0;
  bool is_outermost_ = false;
  // The size being parsed; afterwards the remaining bytes of a string, including its CRLF.
  uint64_t size_ = 0;
  // Whether the size is negative, as in "$-1".
  bool is_null_ = false;
};

}  // namespace belfry::frontend::redis
