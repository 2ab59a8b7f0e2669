// SPDX-License-Identifier: Apache-2.0
#include "common/json_string.h"

#include <algorithm>
#include <utility>

namespace belfry {

void AppendJsonString(std::string_view text, std::string& out) {
  out += '"';
  AppendJsonEscaped(text, out);
  out += '"';
}

void AppendJsonEscaped(std::string_view text, std::string& out) {
  const auto needs_escape = [](unsigned char c) { return c == '"' || c == '\\' || c < ' '; };
  for (const auto* next = text.begin();; ++next) {
    const auto* const plain = std::exchange(next, std::find_if(next, text.end(), needs_escape));
    out.append(plain, next);
    if (next == text.end()) break;
    AppendJsonEscape(static_cast<unsigned char>(*next), out);
  }
}

void AppendJsonEscape(uint32_t code_point, std::string& out) {
  if (code_point == '"' || code_point == '\\') {
    out.append({'\\', static_cast<char>(code_point)});
  } else {
    const auto digit = [code_point](int shift) {
      return "0123456789abcdef"[code_point >> shift & 15];
    };
    out.append({'\\', 'u', digit(12), digit(8), digit(4), digit(0)});
  }
}

}  // namespace belfry
