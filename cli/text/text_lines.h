// SPDX-License-Identifier: Apache-2.0
//
// Reads a text file line by line, as the lines arrive. Strips line endings (LF or CRLF) and
// byte-order marks, of which concatenated files have several, and converts UTF-16 to UTF-8. Other
// bytes are unchanged. Raw mode strips only the LF.
//
// Threads: Confined to its owner, which also owns the file.
// Errors: Next returns false, and problem() or the file's error flag says why. The partly read line
// is lost.
#pragma once

#include <cstdio>
#include <optional>
#include <string>

#include "common/saved_text.h"

namespace belfry::cli {

class TextLines {
 public:
  TextLines(std::FILE* file, bool raw) : file_(file), raw_(raw) {}

  // Returns false at the end of the file, or on an error.
  bool Next(std::string& line);
  // Returns what is wrong with the text and what to do, worded to follow the file's name. Empty if
  // nothing is wrong.
  const std::string& problem() const { return problem_; }

 private:
  // Reads one line into `bytes_`, including its line ending if it has one.
  bool Read();
  // Reads up to a byte that may end a line. Returns false if nothing is left.
  bool ReadPiece();
  // Returns true if `bytes_` ends with a line ending. May read the second byte of a UTF-16 newline.
  bool AtLineEnd();

  std::FILE* const file_;
  const bool raw_;
  // Nullopt until the first read.
  std::optional<TextEncoding> encoding_;
  std::string bytes_;
  std::string problem_;
};

}  // namespace belfry::cli
