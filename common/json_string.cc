// SPDX-License-Identifier: Apache-2.0
#include "common/json_string.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace belfry {

void AppendJsonString(std::string_view text, std::string& out) {
  const auto needs_escape = [](unsigned char c) { return c == '"' || c == '\\' || c < ' '; };
  out += '"';
  for (const auto* next = text.begin();; ++next) {
    const auto* const plain = std::exchange(next, std::find_if(next, text.end(), needs_escape));
    out.append(plain, next);
    if (next == text.end()) break;
    AppendJsonEscape(static_cast<unsigned char>(*next), out);
  }
  out += '"';
}

void AppendJsonEscape(uint32_t code_point, std::string& out) {
  if (code_point == '"' || code_point == '\\') {
    out.append({'\\', static_cast<char>(code_point)});
  } else {
    fmt::format_to(std::back_inserter(out), "\\u{:04x}", code_point);
  }
}

}  // namespace belfry
