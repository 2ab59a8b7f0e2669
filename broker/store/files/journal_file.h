// SPDX-License-Identifier: Apache-2.0
//
// A file that is written whole now and then, and has single changes appended in between:
//
//     file   = whole " "* mark change*
//     mark   = a line whose text is the number of bytes of the changes, in 16 hexadecimal digits
//     change = a line
//     line   = check " " text "\n"     check = FNV-1a 64 of the text, 16 hexadecimal digits
//
// A change counts once the mark, which is overwritten, includes it. So a change that a crash has
// cut off is ignored, while a file that was truncated later is damaged. The spaces keep the mark
// within one sector.
//
// Threads: Confined to its owner; it blocks on the disk. Errors: as of file_bytes.h.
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

  // The file is as this object has left it, and its changes are still smaller than the whole.
  bool takes_changes() const;
  // Both outlive a power cut when they return. `before_it_counts` as of ReplaceFile. Replace makes
  // the folder if it is missing (mode 0700). Without `with_mark`, the file takes no changes.
  Status Replace(std::string whole, bool with_mark,
                 const std::function<Status()>& before_it_counts = {});
  // `text` has no newline.
  Status Append(std::string_view text, const std::function<Status()>& before_it_counts = {});

  static std::string LineOf(std::string_view text);
  // Removes the first line from `lines` and returns its text, or nothing if the line is damaged.
  static std::optional<std::string_view> TakeText(std::string_view& lines);
  // Returns the texts of the changes in what follows the whole, or nothing if that is damaged.
  static std::optional<std::vector<std::string_view>> ChangesIn(std::string_view rest);

 private:
  std::string path_;
  // In bytes; the whole with its mark.
  size_t whole_ = 0;
  size_t changes_ = 0;
};

}  // namespace belfry::store
