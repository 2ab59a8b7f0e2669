// SPDX-License-Identifier: Apache-2.0
//
// Reads untrusted JSON in place: values keep the bytes that were sent, and reading allocates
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

// The maximum nesting depth of arrays and objects. PHP's json_encode has the same limit.
inline constexpr size_t kJsonDepthMax = 512;

// One well-formed JSON value. Ownership: the caller owns the text.
class JsonText {
 public:
  // Fails with INVALID_ARGUMENT if the text is not JSON, and with OUT_OF_RANGE if it is nested too
  // deeply.
  static StatusOr<JsonText> Parse(std::string_view text);

  // Returns the value's bytes without the surrounding whitespace.
  std::string_view bytes() const { return bytes_; }
  bool is_null() const { return bytes_.front() == 'n'; }
  bool is_string() const { return bytes_.front() == '"'; }
  bool is_array() const { return bytes_.front() == '['; }
  bool is_object() const { return bytes_.front() == '{'; }

  // Returns the decoded text of a string, or the bytes of any other value. Returns nullopt if the
  // string has an unpaired surrogate.
  std::optional<std::string> Text() const;

  // These methods visit the elements of an array or the members of an object in document order,
  // until `visit` returns false.
  void ForEachElement(absl::FunctionRef<bool(JsonText element)> visit) const;
  void ForEachMember(absl::FunctionRef<bool(JsonText name, JsonText value)> visit) const;

 private:
  explicit JsonText(std::string_view bytes) : bytes_(bytes) {}

  std::string_view bytes_;
};

}  // namespace belfry::json
