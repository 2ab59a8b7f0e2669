// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes <node.data_dir>/shared-settings:
//
//     format 1 = "belfry-shared-settings 1 " check "\n" peer::v1::SharedSettings
//     check    = FNV-1a 64 of the message, 16 hexadecimal digits
//     format 2 = "belfry-shared-settings 2\n" line, as the whole of a store/files/journal_file.h
//
// The text of each line is a peer::v1::SharedSettings in base64. The first line has all settings,
// and each appended line has the settings that changed. Every line also has the node's
// LocalSettings, which releases up to 0.4 ignore.
//
// Format 2 is written only while a setting is partial, so that releases up to 0.3 read the file
// whenever they can read topic-settings.
//
// Threads: Confined to its owner; it blocks on the disk. Errors: as Status, naming the file and
// what to do.
#pragma once

#include <optional>
#include <string>

#include "broker/replicas/settings/shared_settings.h"
#include "broker/store/files/journal_file.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/status.h"

namespace belfry::replicas {

class SharedSettingsFile {
 public:
  static std::string PathIn(const std::string& data_dir) { return data_dir + "/shared-settings"; }
  // Returns empty settings if the file does not exist. Leaves `local` unchanged if the file has no
  // local settings.
  static StatusOr<SharedSettings> Read(const std::string& path,
                                       std::optional<peer::v1::LocalSettings>* local = nullptr);

  // Starts the catalog from this file's settings, if the node has been in a cluster. A
  // topic-settings file that differs is renamed to topic-settings.old and rebuilt. Returns a
  // warning about the rebuild, or an empty string. Call it before the catalog is used.
  static StatusOr<std::string> DeriveTopicSettings(const std::string& data_dir,
                                                   store::TopicCatalog& topics);

  // Records in a restored copy of a data directory that the node may have confirmed later changes,
  // so that it recovers like a node that has lost its votes (ballots.h).
  static Status ForgetVotes(const std::string& data_dir);

  explicit SharedSettingsFile(const std::string& path) : file_(path) {}
  Status Write(const SharedSettings& settings, const peer::v1::LocalSettings* local = nullptr);

 private:
  store::JournalFile file_;
  // The settings last written in format 2, and the encoded lease list last written. An appended
  // line has only what differs from them.
  std::optional<SharedSettings> written_;
  std::string written_leases_;
};

}  // namespace belfry::replicas
