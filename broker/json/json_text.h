// SPDX-License-Identifier: Apache-2.0
//
// JSON from outside, read in place: values stay the bytes that were sent, and reading allocates
// nothing. nlohmann-json builds a tree instead, which it copies and prints by recursion, and it
// rounds long numbers.
//
// Threads: pure functions.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::json {

// Arrays and objects inside each other. PHP's json_encode has the same limit.
inline constexpr size_t kJsonDepthMax = 512;

// One well-formed JSON value. Ownership: the text is the caller's.
class JsonText {
 public:
  // INVALID_ARGUMENT: the text is not JSON. OUT_OF_RANGE: it is nested too deeply.
  static StatusOr<JsonText> Parse(std::string_view text);

  // Without the white space around it.
  std::string_view bytes() const { return bytes_; }
  bool is_null() const { return bytes_.front() == 'n'; }
  bool is_string() const { return bytes_.front() == '"'; }
  bool is_array() const { return bytes_.front() == '['; }
  bool is_object() const { return bytes_.front() == '{'; }

  // A string's text, or any other value's bytes. None: the string has half a surrogate pair.
  std::optional<std::string> Text() const;

  // Of an array, and of an object: in the order of the text, until `visit` returns false.
  void ForEachElement(absl::FunctionRef<bool(JsonText element)> visit) const;
  void ForEachMember(absl::FunctionRef<bool(JsonText name, JsonText value)> visit) const;

 private:
  explicit JsonText(std::string_view bytes) : bytes_(bytes) {}

  std::string_view bytes_;
};

}  // namespace belfry::json
