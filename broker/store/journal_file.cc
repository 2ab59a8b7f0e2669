// SPDX-License-Identifier: Apache-2.0
#include "broker/store/journal_file.h"

#include <fmt/format.h>

#include <filesystem>

#include "broker/store/file_bytes.h"
#include "common/fnv1a.h"

namespace belfry::store {
namespace {

// The check and its space.
constexpr size_t kHeadBytes = 17;

std::string HeadOf(std::string_view text) { return fmt::format("{:016x} ", Fnv1a(text)); }

bool IsIntact(std::string_view line) {
  return line.size() >= kHeadBytes && line.starts_with(HeadOf(line.substr(kHeadBytes)));
}

}  // namespace

bool JournalFile::takes_changes() const {
  std::error_code none;
  return changes_ < whole_ && std::filesystem::file_size(path_, none) == whole_ + changes_;
}

Status JournalFile::Replace(std::string_view whole,
                            const std::function<Status()>& before_it_counts) {
  whole_ = changes_ = 0;
  Status status = MakeFolder(std::filesystem::path(path_).parent_path());
  if (status.ok()) status = ReplaceFile(path_, whole, before_it_counts);
  if (status.ok()) whole_ = whole.size();
  return status;
}

Status JournalFile::Append(std::string_view text, const std::function<Status()>& before_it_counts) {
  const std::string line = LineOf(text);
  Status status = AppendToFile(path_, line);
  if (status.ok() && before_it_counts) status = before_it_counts();
  if (status.ok()) status = AppendToFile(path_, "\n");
  if (status.ok()) status = SyncFile(path_);
  if (status.ok()) changes_ += line.size() + 1;
  return status;
}

std::string JournalFile::LineOf(std::string_view text) { return HeadOf(text).append(text); }

std::optional<std::vector<std::string_view>> JournalFile::ChangesIn(std::string_view rest) {
  std::vector<std::string_view> changes;
  for (size_t end = 0; (end = rest.find('\n')) != std::string_view::npos;) {
    if (!IsIntact(rest.substr(0, end))) return std::nullopt;
    changes.push_back(rest.substr(kHeadBytes, end - kHeadBytes));
    rest.remove_prefix(end + 1);
  }
  // A crash can leave a zero in place of the newline, but no other byte.
  if (!rest.empty() && rest.back() != '\0' && IsIntact(rest.substr(0, rest.size() - 1))) {
    return std::nullopt;
  }
  return changes;
}

}  // namespace belfry::store
