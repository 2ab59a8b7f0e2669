// SPDX-License-Identifier: Apache-2.0
#include "cli/text/text_lines.h"

#include <string_view>

namespace belfry::cli {

bool TextLines::ReadPiece() {
  const size_t before = bytes_.size();
  for (int c = getc_unlocked(file_); c != EOF; c = getc_unlocked(file_)) {
    bytes_ += static_cast<char>(c);
    if (c == '\n') return true;
  }
  return bytes_.size() > before;
}

bool TextLines::AtLineEnd() {
  if (bytes_.back() != '\n') return false;
  if (*encoding_ == TextEncoding::kUtf8) return true;
  // In UTF-16, this byte may be the first or the second of its code unit.
  const bool is_second = bytes_.size() % 2 == 0;
  if (*encoding_ == TextEncoding::kUtf16Big) return is_second && bytes_[bytes_.size() - 2] == 0;
  if (is_second) return false;
  const int second = getc_unlocked(file_);
  if (second != EOF) bytes_ += static_cast<char>(second);
  return second == 0;
}

bool TextLines::Read() {
  bytes_.clear();
  while (ReadPiece()) {
    if (!encoding_) {
      const StatusOr<TextEncoding> encoding = raw_ ? TextEncoding::kUtf8 : EncodingOf(bytes_);
      if (!encoding.ok()) {
        problem_ = MessageOf(encoding.status());
        return false;
      }
      encoding_ = *encoding;
    }
    if (AtLineEnd()) break;
  }
  // Discard a line that a read error has cut short.
  return !bytes_.empty() && std::ferror(file_) == 0;
}

bool TextLines::Next(std::string& line) {
  if (!problem_.empty() || !Read()) return false;
  const std::optional<std::string> text = ToUtf8(bytes_, *encoding_);
  if (!text) {
    problem_ = "starts as UTF-16 but contains invalid UTF-16; save it as UTF-8";
    return false;
  }
  std::string_view rest = raw_ ? *text : WithoutMark(*text);
  // A byte-order mark alone after the last line ending is not a line.
  if (rest.empty()) return false;
  if (rest.ends_with('\n')) {
    rest.remove_suffix(1);
    if (!raw_ && rest.ends_with('\r')) rest.remove_suffix(1);
  }
  line = rest;
  return true;
}

}  // namespace belfry::cli
