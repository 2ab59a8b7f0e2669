// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/backup.h"

#include <fmt/format.h>

#include <filesystem>

#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/settings_file.h"

namespace belfry::store {
namespace {

std::string BackupDirectoryIn(const std::string& data_dir) { return data_dir + "/backup"; }

Status Failed(std::string_view what, const std::string& path, std::string_view why) {
  return FailedPrecondition(fmt::format("cannot {} {}: {}", what, path, why));
}

}  // namespace

void Backup::Tidy(const std::string& data_dir) { RemoveAll(BackupDirectoryIn(data_dir)); }

StatusOr<std::unique_ptr<Backup>> Backup::Make(const std::string& data_dir,
                                               const std::vector<Store>& stores,
                                               bool with_settings) {
  Tidy(data_dir);
  // RocksDB requires an absolute path.
  std::unique_ptr<Backup> backup(
      new Backup(BackupDirectoryIn(std::filesystem::absolute(data_dir).string())));
  const std::string& folder = backup->pieces_.folder();
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return Failed("make", folder, error.message());
  // Copy the settings before the stores. A topic that is configured in between then merely lacks
  // its settings.
  const std::string settings = SettingsFilePath(data_dir);
  if (with_settings && std::filesystem::exists(settings, error)) {
    std::filesystem::copy_file(settings, SettingsFilePath(folder), error);
    if (error) return Failed("copy", settings, error.message());
  }
  for (const Store& store : stores) {
    const std::string path = folder + "/" + store.folder;
    std::filesystem::create_directories(path, error);
    if (error) return Failed("make", path, error.message());
    if (Status copied = store.copy(path + "/db"); !copied.ok()) return copied;
  }
  if (Status listed = backup->pieces_.List(); !listed.ok()) return listed;
  return backup;
}

}  // namespace belfry::store
