// SPDX-License-Identifier: Apache-2.0
#include "common/percent_encoding.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace belfry {

std::string PercentEncode(std::string_view text, bool (*is_plain)(unsigned char)) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(text.size());
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (is_plain(byte)) {
      encoded += each;
    } else {
      encoded.append({'%', kDigits[byte >> 4], kDigits[byte & 15]});
    }
  }
  return encoded;
}

std::string PercentDecode(std::string_view text, size_t* stray_at) {
  std::string decoded;
  decoded.reserve(text.size());
  size_t stray = std::string_view::npos;
  for (size_t at = 0; at < text.size(); ++at) {
    const char* const digits = text.data() + at + 1;
    uint8_t byte = 0;
    if (text[at] != '%') {
      decoded += text[at];
    } else if (at + 2 < text.size() &&
               std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      decoded += static_cast<char>(byte);
      at += 2;
    } else {
      decoded += '%';
      stray = std::min(stray, at);
    }
  }
  if (stray_at != nullptr) *stray_at = stray;
  return decoded;
}

}  // namespace belfry
