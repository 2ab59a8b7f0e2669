// SPDX-License-Identifier: Apache-2.0
//
// Counts the messages and key-value entries that a change of settings would delete, for the
// operator's confirmation prompt and for the node's log.
//
// Threads: a value.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "broker/core/replay/replay_topic.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/settings/partial_settings.h"

namespace belfry::store {

// Lowering retention in [[topics]] counts as consent to delete messages, but a missing `keys` may
// be an oversight.
inline constexpr SettingFields kTablesMayShrink = field::kAll & ~field::kKeys;

// What an operator can do about [[topics]] that would delete something.
inline constexpr std::string_view kTablesAdvice =
    "undo the change of their [[topics]] tables, or first delete them on purpose: belfry topic "
    "delete TOPIC, or belfry topic set TOPIC --keys none for the entries alone";

// Returns true if a log may lose data under `next`, ignoring lower limits in the fields
// `may_shrink`.
bool Tightens(const TopicSettings& before, const TopicSettings& next, SettingFields may_shrink);

class Losses {
 public:
  // Counts a log that is deleted entirely. With `even_if_empty`, its offsets are a loss, too.
  void Add(const core::ReplayTopic& log, bool even_if_empty = false);
  // Counts what lower limits remove from a log that stays, ignoring the fields `may_shrink`. May
  // block on the disk.
  void AddShrinking(const TopicStore& store, const core::ReplayTopic& log,
                    const TopicSettings& before, const TopicSettings& next,
                    SettingFields may_shrink);

  bool any() const { return !topics_.empty(); }
  // Returns text such as "3 messages and 1 key-value entry of 2 topics: a, b".
  std::string Text() const;

 private:
  void Count(const core::ReplayTopic& log, uint64_t messages, uint64_t values);

  uint64_t messages_ = 0;
  uint64_t values_ = 0;
  // True if messages_ is only an upper bound, as it is for limits on age and size.
  bool at_most_ = false;
  std::set<std::string> topics_;
};

}  // namespace belfry::store
