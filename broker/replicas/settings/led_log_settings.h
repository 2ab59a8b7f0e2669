// SPDX-License-Identifier: Apache-2.0
//
// Gives the logs of one shard the settings of the node that leads it. The shard's store keeps the
// highest version of the settings that any leader has had, so that a leader with older settings
// leaves the logs alone until it has caught up.
//
// Threads: Thread-safe; does not wait for the disk.
#pragma once

#include <string>
#include <vector>

#include "broker/store/topic_catalog.h"
#include "broker/store/topic_scope.h"
#include "broker/store/topic_store.h"
#include "common/mutex.h"

namespace belfry::replicas {

class LedLogSettings {
 public:
  // `may_end`: the settings of `scope` have changed just now, and a log goes if its topic is no
  // longer on disk. Returns the topics of such logs that stay.
  std::vector<std::string> Conform(store::TopicStore& logs, const store::TopicCatalog& topics,
                                   const store::TopicScope& scope, bool may_end);

 private:
  Mutex mutex_;
  // The logs were left alone the last time.
  bool is_behind_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::replicas
