// SPDX-License-Identifier: Apache-2.0
//
// Applies the leader's settings to the logs of one shard. The shard's store records the highest
// settings version that any leader has had, so that a leader with stale settings leaves the logs
// alone until it has caught up.
//
// Threads: Thread-safe; does not wait for the disk.
#pragma once

#include <string>
#include <vector>

#include "broker/store/log/topic_store.h"
#include "broker/store/settings/topic_catalog.h"
#include "broker/store/settings/topic_scope.h"
#include "common/mutex.h"

namespace belfry::replicas {

class LedLogSettings {
 public:
  // Applies the current settings to the logs in `scope`. A log whose topic is no longer persistent
  // is deleted if `may_end`, which means that the settings have only just changed. Otherwise it is
  // kept. Returns the topics of the logs that were kept this way.
  std::vector<std::string> Conform(store::TopicStore& logs, const store::TopicCatalog& topics,
                                   const store::TopicScope& scope, bool may_end);

 private:
  Mutex mutex_;
  // Whether the last call skipped the logs because this node's settings were stale.
  bool is_behind_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::replicas
