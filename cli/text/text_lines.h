// SPDX-License-Identifier: Apache-2.0
//
// The lines of a text as people save it, one by one as they come: without their ends, LF or CRLF,
// and without byte-order marks, of which files put together have several; UTF-16 becomes UTF-8.
// Other bytes stay as they are. Or, raw, each line byte by byte.
//
// Threads: Confined to its owner, who keeps the file.
// Fails: Next is false, and problem or the file's error says why. What was read of that line is
// lost.
#pragma once

#include <cstdio>
#include <optional>
#include <string>

#include "common/saved_text.h"

namespace belfry::cli {

class TextLines {
 public:
  TextLines(std::FILE* file, bool raw) : file_(file), raw_(raw) {}

  // False: there is none.
  bool Next(std::string& line);
  // What is wrong with the text, and what to do, as the end of a sentence about it. Empty: nothing.
  const std::string& problem() const { return problem_; }

 private:
  // One line with its end into bytes_, as far as there is one.
  bool Read();
  // Up to a byte that may end a line; false: nothing is left.
  bool ReadPiece();
  // Whether bytes_ end with a line's end. May read the other half of it.
  bool AtLineEnd();

  std::FILE* const file_;
  const bool raw_;
  // None: nothing was read yet.
  std::optional<TextEncoding> encoding_;
  std::string bytes_;
  std::string problem_;
};

}  // namespace belfry::cli
