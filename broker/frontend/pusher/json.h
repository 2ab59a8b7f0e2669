// SPDX-License-Identifier: Apache-2.0
//
// The little JSON that Pusher's protocol needs. Values stay the bytes that were sent, because
// signatures cover them.
//
// Threads: values and pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/json/json_text.h"

namespace belfry::frontend::pusher {

// Encodes `text`, which must be UTF-8, as a JSON string.
std::string Quote(std::string_view text);

// The members of a JSON object. Ownership: refers to the caller's text, which must outlive it.
class Fields {
 public:
  // A value that is not an object has no members.
  explicit Fields(std::optional<json::JsonText> object);
  static Fields Parse(std::string_view text);

  bool is_object() const { return is_object_; }
  // Returns nullopt if the member is absent or null.
  std::optional<json::JsonText> Find(std::string_view name) const;
  // Returns a string's text, or any other value's JSON. Empty if the member is absent or null.
  std::string Text(std::string_view name) const;

 private:
  std::vector<std::pair<std::string_view, json::JsonText>> members_;
  bool is_object_ = false;
};

}  // namespace belfry::frontend::pusher
