// SPDX-License-Identifier: Apache-2.0
//
// What shared settings need of this node's logs, which may have to move before a setting holds.
//
// Threads: Confined to reactor 0, unless said otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/store/topic_rules.h"
#include "broker/store/topic_store.h"
#include "common/status.h"

namespace belfry::replicas {

class MovableLogs {
 public:
  virtual ~MovableLogs() = default;
  // Visits the stores of the shards that this node leads. Thread-safe.
  virtual void ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const = 0;
  // The places of which this node has all logs, as peer::v1::SettingsVote::shards. Thread-safe.
  virtual uint64_t Served() const = 0;
  // `done` gets those of these shards whose majority confirms that this node leads them.
  virtual void ConfirmLed(uint64_t shards, std::function<void(uint64_t shards)> done) = 0;
  // They get the settings that hold now. Thread-safe.
  virtual void Conform(const store::TopicScope& scope) = 0;
  // Whether these nodes may keep copies from now on. UNAVAILABLE: not yet.
  virtual Status MayMove(const std::vector<std::string>& keepers) const = 0;
  // No log is on its way to where the settings want it.
  virtual bool settled() const = 0;
  // Does what can be done before these settings hold (ReplicaHost::Prepare). UNAVAILABLE: not done
  // yet.
  virtual Status Prepare(const store::TopicRules& next, bool hold) = 0;
};

}  // namespace belfry::replicas
