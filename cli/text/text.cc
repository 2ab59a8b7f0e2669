// SPDX-License-Identifier: Apache-2.0
#include "cli/text/text.h"

#include <fmt/format.h>

#include <cstdint>

#include "common/utf8.h"

namespace belfry::cli {
namespace {

uint8_t ByteAt(std::string_view text, size_t i) { return static_cast<uint8_t>(text[i]); }

// `text` holds one well-formed character.
uint32_t CodePointOf(std::string_view text) {
  if (text.size() == 1) return ByteAt(text, 0);
  uint32_t code = ByteAt(text, 0) & (0xffu >> (text.size() + 1));
  for (size_t i = 1; i < text.size(); ++i) code = (code << 6) | (ByteAt(text, i) & 0x3fu);
  return code;
}

bool IsPlain(char c) { return c >= 0x20 && c < 0x7f && c != '"' && c != '\\'; }

bool IsSafeOnTerminal(uint32_t code) {
  if (code < 0x20) return code == '\t';
  if (code >= 0x7f && code < 0xa0) return false;  // DEL and C1, 0x9b among them: a one-byte CSI
  if (code >= 0x2028 && code <= 0x202e) return false;  // separators; embeddings and overrides
  if (code >= 0x2066 && code <= 0x2069) return false;  // isolates
  return code != 0x200e && code != 0x200f && code != 0xfeff;
}

}  // namespace

size_t PlainLength(std::string_view text) {
  size_t length = 0;
  while (length < text.size() && IsPlain(text[length])) ++length;
  return length;
}

std::string TerminalText(std::string_view bytes) {
  std::string out;
  out.reserve(bytes.size());
  while (true) {
    const size_t plain = PlainLength(bytes);
    out += bytes.substr(0, plain);
    bytes.remove_prefix(plain);
    if (bytes.empty()) break;
    const size_t length = Utf8Length(bytes);
    if (length == 0) {
      out += fmt::format("\\x{:02x}", ByteAt(bytes, 0));
      bytes.remove_prefix(1);
      continue;
    }
    const std::string_view character = bytes.substr(0, length);
    const uint32_t code = CodePointOf(character);
    if (code == '\n') {
      out += "\\n";
    } else if (code == '\r') {
      out += "\\r";
    } else if (code == '\\') {
      out += "\\\\";
    } else if (IsSafeOnTerminal(code)) {
      out += character;
    } else if (code < 0x80) {
      out += fmt::format("\\x{:02x}", code);
    } else {
      out += fmt::format("\\u{{{:x}}}", code);
    }
    bytes.remove_prefix(length);
  }
  return out;
}

}  // namespace belfry::cli
