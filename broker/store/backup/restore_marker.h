// SPDX-License-Identifier: Apache-2.0
//
// A cluster's backup is restored onto one node, where each topic has one replica. The marker file
// <node.data_dir>/restored-settings keeps the backup's original settings (settings_file.h), so that
// the replication factors return if the node starts in a cluster.
//
// Threads: functions without state; they block on the disk. Errors: as those of settings_file.h.
#pragma once

#include <optional>
#include <string>

#include "broker/store/settings/topic_rules.h"
#include "common/status.h"

namespace belfry::store {

// Writes the marker, and lowers the replication factors in the directory's settings.
Status MarkRestored(const std::string& data_dir);

// Returns the settings to use in a cluster: the backup's, or `now` if the settings have changed
// since the restore. Returns nullopt if the directory has no marker.
std::optional<TopicRules::RunTime> RestoredSettings(const std::string& data_dir,
                                                    const TopicRules::RunTime& now);

void RemoveRestoreMarker(const std::string& data_dir);

}  // namespace belfry::store
