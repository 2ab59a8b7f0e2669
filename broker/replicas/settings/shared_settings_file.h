// SPDX-License-Identifier: Apache-2.0
//
// <node.data_dir>/shared-settings:
//
//     format 1 = "belfry-shared-settings 1 " check "\n" peer::v1::SharedSettings
//     check    = FNV-1a 64 of the message, 16 hexadecimal digits
//     format 2 = "belfry-shared-settings 2\n" line, as the whole of a store/journal_file.h
//
// The text of each line is a peer::v1::SharedSettings in base64: the first one has all settings,
// and the changes have those that have changed. Each also has the node's LocalSettings, which
// releases up to 0.4 ignore.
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
#include "broker/store/journal_file.h"
#include "broker/store/topic_catalog.h"
#include "common/status.h"

namespace belfry::replicas {

class SharedSettingsFile {
 public:
  static std::string PathIn(const std::string& data_dir) { return data_dir + "/shared-settings"; }
  // Nothing, if there is no such file. `local` stays as it is if the file has none.
  static StatusOr<SharedSettings> Read(const std::string& path,
                                       std::optional<peer::v1::LocalSettings>* local = nullptr);

  // Before the catalog starts: if the node has been in a cluster, its settings are those of this
  // file. A topic-settings that says otherwise is kept aside, and written again. Returns a warning
  // of that; empty: there is none.
  static StatusOr<std::string> DeriveTopicSettings(const std::string& data_dir,
                                                   store::TopicCatalog& topics);

  explicit SharedSettingsFile(const std::string& path) : file_(path) {}
  Status Write(const SharedSettings& settings, const peer::v1::LocalSettings* local = nullptr);

 private:
  store::JournalFile file_;
  // What the file says, if it has format 2; its list of leases encoded.
  std::optional<SharedSettings> written_;
  std::string written_leases_;
};

}  // namespace belfry::replicas
