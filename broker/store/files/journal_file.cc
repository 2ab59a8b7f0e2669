// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/journal_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <filesystem>

#include "broker/store/files/file_bytes.h"
#include "common/fnv1a.h"

namespace belfry::store {
namespace {

constexpr size_t kDigits = 16;
constexpr size_t kMarkBytes = 2 * kDigits + 2;
constexpr size_t kSectorBytes = 512;

std::string MarkOf(size_t bytes) { return JournalFile::LineOf(fmt::format("{:016x}", bytes)); }

}  // namespace

bool JournalFile::takes_changes() const {
  std::error_code none;
  return changes_ < whole_ && std::filesystem::file_size(path_, none) == whole_ + changes_;
}

Status JournalFile::Replace(std::string whole, bool with_mark,
                            const std::function<Status()>& before_it_counts) {
  whole_ = changes_ = 0;
  if (with_mark) {
    const size_t room = kSectorBytes - whole.size() % kSectorBytes;
    whole.append(room < kMarkBytes ? room : 0, ' ').append(MarkOf(0));
  }
  Status status = MakeFolder(std::filesystem::path(path_).parent_path());
  if (status.ok()) status = ReplaceFile(path_, whole, before_it_counts);
  if (status.ok() && with_mark) whole_ = whole.size();
  return status;
}

Status JournalFile::Append(std::string_view text, const std::function<Status()>& before_it_counts) {
  const std::string line = LineOf(text);
  Status status = WriteInFile(path_, whole_ + changes_, line);
  if (status.ok() && before_it_counts) status = before_it_counts();
  if (status.ok()) status = WriteInFile(path_, whole_ - kMarkBytes, MarkOf(changes_ + line.size()));
  if (status.ok()) changes_ += line.size();
  return status;
}

std::string JournalFile::LineOf(std::string_view text) {
  return fmt::format("{:016x} {}\n", Fnv1a(text), text);
}

std::optional<std::string_view> JournalFile::TakeText(std::string_view& lines) {
  const size_t end = lines.find('\n');
  if (end == std::string_view::npos || end <= kDigits) return std::nullopt;
  const std::string_view text = lines.substr(kDigits + 1, end - kDigits - 1);
  if (!lines.starts_with(LineOf(text))) return std::nullopt;
  lines.remove_prefix(end + 1);
  return text;
}

std::optional<std::vector<std::string_view>> JournalFile::ChangesIn(std::string_view rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
  const auto mark = TakeText(rest);
  size_t bytes = 0;
  if (!mark || std::from_chars(mark->begin(), mark->end(), bytes, 16).ec != std::errc() ||
      bytes > rest.size()) {
    return std::nullopt;
  }
  std::vector<std::string_view> changes;
  for (rest = rest.substr(0, bytes); !rest.empty();) {
    const auto text = TakeText(rest);
    if (!text) return std::nullopt;
    changes.push_back(*text);
  }
  return changes;
}

}  // namespace belfry::store
