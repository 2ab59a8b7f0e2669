// SPDX-License-Identifier: Apache-2.0
//
// A cluster's backup is restored into one node, where its topics have one replica. The file
// <node.data_dir>/restored-settings has the settings as the backup had them (settings_file.h), for
// the case that the node starts as one of a cluster's nodes.
//
// Threads: functions without state; they block on the disk. Errors: as those of settings_file.h.
#pragma once

#include <optional>
#include <string>

#include "broker/store/topic_rules.h"
#include "common/status.h"

namespace belfry::store {

// Writes the marker, and lowers the replication factors in the directory's settings.
Status MarkRestored(const std::string& data_dir);

// The settings for a cluster: those of the backup, unless `now` were changed since the restore.
// None: the directory has no marker.
std::optional<TopicRules::RunTime> RestoredSettings(const std::string& data_dir,
                                                    const TopicRules::RunTime& now);

void RemoveRestoreMarker(const std::string& data_dir);

}  // namespace belfry::store
