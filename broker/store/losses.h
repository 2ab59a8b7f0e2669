// SPDX-License-Identifier: Apache-2.0
//
// Counts the messages and key-value entries that a change of settings deletes, for the question
// to the operator and for the log.
//
// Threads: a value.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "broker/core/replay/replay_topic.h"
#include "broker/store/partial_settings.h"
#include "broker/store/topic_store.h"

namespace belfry::store {

// Whether a log may lose something by the new settings, other than by the fields `may_shrink`.
bool Tightens(const TopicSettings& before, const TopicSettings& next, SettingFields may_shrink);

class Losses {
 public:
  // The whole log goes.
  void Add(const core::ReplayTopic& log);
  // The log stays. Counts what lower limits take from it, except in the fields `may_shrink`.
  // May block on the disk.
  void AddShrinking(const TopicStore& store, const core::ReplayTopic& log,
                    const TopicSettings& before, const TopicSettings& next,
                    SettingFields may_shrink);

  bool any() const { return !topics_.empty(); }
  // "3 messages and 1 key-value entry of 2 topics: a, b"
  std::string Text() const;

 private:
  void Count(const core::ReplayTopic& log, uint64_t messages, uint64_t values);

  uint64_t messages_ = 0;
  uint64_t values_ = 0;
  // Limits of age and size may take fewer messages.
  bool at_most_ = false;
  std::set<std::string> topics_;
};

}  // namespace belfry::store
