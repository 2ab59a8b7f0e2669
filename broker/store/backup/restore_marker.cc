// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/restore_marker.h"

#include <filesystem>

#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/settings_file.h"

namespace belfry::store {
namespace {

std::string MarkerIn(const std::string& data_dir) { return data_dir + "/restored-settings"; }

void SetOneReplica(PartialSettings& set) {
  // The user has not asked for a single replica.
  if (set.values.replicas != 1 && set.replicas_source == ReplicasSource::kUser) {
    set.replicas_source = ReplicasSource::kDefault;
  }
  set.values.replicas = 1;
}

// Sets every replication factor to 1, because a single node would wait for the other replicas.
TopicRules::RunTime WithOneReplica(TopicRules::RunTime rules) {
  PersistentMap(rules.topics).ForEach("", [&rules](const std::string& topic, PartialSettings set) {
    SetOneReplica(set);
    rules.topics.Set(topic, set);
  });
  for (FilterPart& filter : rules.filters) SetOneReplica(filter.set);
  rules.restored_by.clear();
  return rules;
}

}  // namespace

Status MarkRestored(const std::string& data_dir) {
  const std::string path = SettingsFilePath(data_dir);
  TopicRules rules;
  if (Status read = ReadSettingsFile(path, rules); !read.ok()) return read;
  if (Status marked = WriteSettingsFile(MarkerIn(data_dir), rules); !marked.ok()) return marked;
  TopicRules alone;
  alone.SetRunTime(WithOneReplica(rules.run_time()));
  return alone == rules ? Status() : WriteSettingsFile(path, alone);
}

std::optional<TopicRules::RunTime> RestoredSettings(const std::string& data_dir,
                                                    const TopicRules::RunTime& now) {
  std::error_code none;
  if (!std::filesystem::exists(MarkerIn(data_dir), none)) return std::nullopt;
  TopicRules backup;
  const bool is_unchanged =
      ReadSettingsFile(MarkerIn(data_dir), backup).ok() && WithOneReplica(backup.run_time()) == now;
  return is_unchanged ? backup.run_time() : now;
}

void RemoveRestoreMarker(const std::string& data_dir) {
  // A failure is harmless, because the shared settings take precedence over the marker.
  RemoveAll(MarkerIn(data_dir));
}

}  // namespace belfry::store
