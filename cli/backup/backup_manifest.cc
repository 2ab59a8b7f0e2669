// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/backup_manifest.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>

#include "cli/text/text.h"

namespace belfry::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kFirstLine = "belfry-backup-manifest 1";
constexpr std::string_view kLastLine = "end";

Status CannotRead(const fs::path& path, std::string_view why) {
  return Unavailable(
      fmt::format("cannot read {}: {}; check its permissions", TerminalText(path.string()), why));
}

Status CheckFile(const fs::path& backup, const std::string& name, uint64_t size) {
  std::error_code error;
  const uint64_t found = fs::file_size(backup / name, error);
  if (error == std::errc::no_such_file_or_directory) {
    return DataLoss(fmt::format("{} is missing", TerminalText(name)));
  }
  if (error) return CannotRead(backup / name, error.message());
  if (found == size) return {};
  return DataLoss(fmt::format("{} has {} bytes instead of {}", TerminalText(name), found, size));
}

}  // namespace

StatusOr<std::string> ManifestOf(const std::string& folder) {
  std::map<std::string, uint64_t> sizes;
  std::error_code error;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (!at->is_regular_file(error)) continue;
    sizes[at->path().lexically_relative(folder).generic_string()] = at->file_size(error);
    if (error) break;
  }
  if (error) return CannotRead(folder, error.message());
  std::string text = fmt::format("{}\n", kFirstLine);
  for (const auto& [name, size] : sizes) text += fmt::format("{} {}\n", size, name);
  return fmt::format("{}{}\n", text, kLastLine);
}

Status CheckManifest(const std::string& backup) {
  const fs::path folder = backup;
  std::error_code unknown;
  // A lock file means that a broker has used this as its data directory, and has changed the files.
  if (fs::exists(folder / "store/lock", unknown)) return {};
  std::ifstream file(folder / kManifestFile);
  if (!file)
    return errno == ENOENT ? Status() : CannotRead(folder / kManifestFile, strerror(errno));
  std::string line;
  if (std::getline(file, line) && line == kFirstLine) {
    for (uint64_t size = 0; file >> size && file.get() == ' ' && std::getline(file, line);) {
      if (Status checked = CheckFile(folder, line, size); !checked.ok()) return checked;
    }
    file.clear();
    if (std::getline(file, line) && line == kLastLine) return {};
  }
  return DataLoss(fmt::format("{} is damaged, or was written by a newer release", kManifestFile));
}

}  // namespace belfry::cli
