// SPDX-License-Identifier: Apache-2.0
#include "common/saved_text.h"

#include <cstdint>
#include <utility>

namespace belfry {
namespace {

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
constexpr std::string_view kUtf16LittleMark = "\xFF\xFE";
constexpr std::string_view kUtf16BigMark = "\xFE\xFF";
constexpr std::string_view kUtf32LittleMark{"\xFF\xFE\0\0", 4};
constexpr std::string_view kUtf32BigMark{"\0\0\xFE\xFF", 4};

// Each character has a zero byte: Latin text in UTF-16 without a mark.
bool HasZeroInEachPair(std::string_view text) {
  if (text.size() < 2) return false;
  for (size_t i = 0; i + 1 < text.size(); i += 2) {
    if ((text[i] == 0) == (text[i + 1] == 0) || (text[i] == 0) != (text[0] == 0)) return false;
  }
  return true;
}

void AppendUtf8(uint32_t code, std::string& out) {
  if (code < 0x80) {
    out += static_cast<char>(code);
  } else if (code < 0x800) {
    out += static_cast<char>(0xC0 | (code >> 6));
    out += static_cast<char>(0x80 | (code & 0x3F));
  } else if (code < 0x10000) {
    out += static_cast<char>(0xE0 | (code >> 12));
    out += static_cast<char>(0x80 | ((code >> 6) & 0x3F));
    out += static_cast<char>(0x80 | (code & 0x3F));
  } else {
    out += static_cast<char>(0xF0 | (code >> 18));
    out += static_cast<char>(0x80 | ((code >> 12) & 0x3F));
    out += static_cast<char>(0x80 | ((code >> 6) & 0x3F));
    out += static_cast<char>(0x80 | (code & 0x3F));
  }
}

// Surrogates come in pairs, the higher half first.
std::optional<std::string> FromUtf16(std::string_view bytes, bool big) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::string out;
  out.reserve(bytes.size());
  uint32_t high = 0;
  for (size_t i = 0; i < bytes.size(); i += 2) {
    const uint32_t first = static_cast<uint8_t>(bytes[i]);
    const uint32_t second = static_cast<uint8_t>(bytes[i + 1]);
    const uint32_t unit = big ? first << 8 | second : second << 8 | first;
    const bool is_low = unit >= 0xDC00 && unit < 0xE000;
    if (is_low != (high != 0)) return std::nullopt;
    if (unit >= 0xD800 && unit < 0xDC00) {
      high = unit;
      continue;
    }
    AppendUtf8(is_low ? 0x10000 + ((high - 0xD800) << 10) + (unit - 0xDC00) : unit, out);
    high = 0;
  }
  return high == 0 ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace

StatusOr<TextEncoding> EncodingOf(std::string_view beginning) {
  if (beginning.starts_with(kUtf32LittleMark) || beginning.starts_with(kUtf32BigMark)) {
    return InvalidArgument("is in UTF-32; save it as UTF-8");
  }
  if (beginning.starts_with(kUtf16LittleMark)) return TextEncoding::kUtf16Little;
  if (beginning.starts_with(kUtf16BigMark)) return TextEncoding::kUtf16Big;
  const std::string_view line = beginning.substr(0, beginning.find('\n'));
  if (HasZeroInEachPair(line)) {
    return InvalidArgument("seems to be in UTF-16, without a byte-order mark; save it as UTF-8");
  }
  return TextEncoding::kUtf8;
}

std::optional<std::string> ToUtf8(std::string_view bytes, TextEncoding encoding) {
  if (encoding == TextEncoding::kUtf8) return std::string(bytes);
  return FromUtf16(bytes, encoding == TextEncoding::kUtf16Big);
}

std::string_view WithoutMark(std::string_view utf8) {
  return utf8.starts_with(kUtf8Mark) ? utf8.substr(kUtf8Mark.size()) : utf8;
}

StatusOr<std::string> DecodeSavedText(std::string_view bytes) {
  const StatusOr<TextEncoding> encoding = EncodingOf(bytes);
  if (!encoding.ok()) return encoding.status();
  const std::optional<std::string> text = ToUtf8(bytes, *encoding);
  if (!text) return InvalidArgument("starts as UTF-16 but is not valid UTF-16; save it as UTF-8");
  return std::string(WithoutMark(*text));
}

}  // namespace belfry
