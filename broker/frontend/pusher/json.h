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

#include "broker/auth/json_text.h"

namespace belfry::frontend::pusher {

// Of UTF-8: a JSON string.
std::string Quote(std::string_view text);
void AppendQuoted(std::string_view text, std::string& to);

// The members of an object. Ownership: the text is the caller's.
class Fields {
 public:
  // Anything but an object has none.
  explicit Fields(std::optional<auth::JsonText> object);
  static Fields Parse(std::string_view text);

  bool is_object() const { return is_object_; }
  // None: it is absent or null.
  std::optional<auth::JsonText> Find(std::string_view name) const;
  // A string's text, or any other value's JSON. Empty: it is absent or null.
  std::string Text(std::string_view name) const;

 private:
  std::vector<std::pair<std::string_view, auth::JsonText>> members_;
  bool is_object_ = false;
};

}  // namespace belfry::frontend::pusher
