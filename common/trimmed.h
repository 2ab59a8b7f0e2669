// SPDX-License-Identifier: Apache-2.0
//
// Text without the white space or the quotes around it.
//
// Threads: Thread-safe.
#pragma once

#include <algorithm>
#include <string_view>

namespace belfry {

inline std::string_view Trimmed(std::string_view text, std::string_view characters = " \t\r\n") {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
  return text.substr(0, text.find_last_not_of(characters) + 1);
}

// Docker's --env-file and others pass the quotes around a variable's value on.
inline std::string_view Unquoted(std::string_view text) {
  text = Trimmed(text);
  const bool is_quoted = text.size() >= 2 && (text.front() == '"' || text.front() == '\'') &&
                         text.find(text.front(), 1) == text.size() - 1;
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

}  // namespace belfry
