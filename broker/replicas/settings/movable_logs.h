// SPDX-License-Identifier: Apache-2.0
//
// The interface through which the shared settings reach this node's logs, which may have to move
// before a change takes effect.
//
// Threads: Confined to reactor 0, unless said otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/store/log/topic_store.h"
#include "broker/store/settings/topic_rules.h"
#include "common/status.h"

namespace belfry::replicas {

class MovableLogs {
 public:
  virtual ~MovableLogs() = default;
  // Visits the stores of the shards that this node leads. Thread-safe.
  virtual void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const = 0;
  // Returns the places of which this node has all logs, as a mask like
  // peer::v1::SettingsVote::shards. Thread-safe.
  virtual uint64_t Served() const = 0;
  // Calls `done` with the subset of `shards` in which a quorum confirms this node's leadership.
  virtual void ConfirmLed(uint64_t shards, std::function<void(uint64_t shards)> done) = 0;
  // Applies the current settings to the logs in `scope`. Thread-safe.
  virtual void Conform(const store::TopicScope& scope) = 0;
  // Checks that `keepers` may become the storage nodes. Returns UNAVAILABLE if they may not yet.
  virtual Status CheckStorageNodeChange(const std::vector<std::string>& keepers) const = 0;
  // Whether every log has arrived where the settings place it.
  virtual bool settled() const = 0;
  // Creates the shards and copies the logs that `next` needs, before it takes effect. `hold` also
  // pauses publishes to the affected shards. Returns UNAVAILABLE until the work is done. See
  // ReplicaHost::Prepare.
  virtual Status Prepare(const store::TopicRules& next, bool hold) = 0;
};

}  // namespace belfry::replicas
