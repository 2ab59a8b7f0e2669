// SPDX-License-Identifier: Apache-2.0
//
// A file that is occasionally rewritten in full, with single changes appended in between:
//
//     file   = whole " "* mark change*
//     mark   = a line whose text is the number of bytes of the changes, in 16 hexadecimal digits
//     change = a line
//     line   = check " " text "\n"     check = FNV-1a 64 of the text, 16 hexadecimal digits
//
// A change takes effect once the mark, which is overwritten in place, includes it. A change that a
// crash has cut off is therefore ignored, while a later truncation is detected as corruption. The
// spaces keep the mark within one sector.
//
// Threads: Confined to its owner; blocks on the disk. Errors: as in file_bytes.h.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"

namespace belfry::store {

class JournalFile {
 public:
  explicit JournalFile(std::string path) : path_(std::move(path)) {}

  // Returns true if Append may be used: the file has the size that this object left it with, and
  // its changes are still smaller than the whole.
  bool takes_changes() const;
  // Replace and Append are durable when they return. See ReplaceFile for `before_it_counts`.
  // Replace creates the directory if it is missing (mode 0700). Without `with_mark`, the file
  // accepts no changes.
  Status Replace(std::string whole, bool with_mark,
                 const std::function<Status()>& before_it_counts = {});
  // `text` must not contain a newline.
  Status Append(std::string_view text, const std::function<Status()>& before_it_counts = {});

  static std::string LineOf(std::string_view text);
  // Removes the first line from `lines` and returns its text, or nullopt if the line is corrupt.
  static std::optional<std::string_view> TakeText(std::string_view& lines);
  // Returns the texts of the changes in `rest`, which follows the whole, or nullopt if it is
  // corrupt.
  static std::optional<std::vector<std::string_view>> ChangesIn(std::string_view rest);

 private:
  std::string path_;
  // The sizes in bytes of the whole, including its mark, and of the changes.
  size_t whole_ = 0;
  size_t changes_ = 0;
};

}  // namespace belfry::store
