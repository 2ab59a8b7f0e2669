// SPDX-License-Identifier: Apache-2.0
//
// What an operator changes of the settings of a topic, or of all topics of a filter, at run time.
// What is not said stays as it is.
//
// Threads: values. Errors: INVALID_ARGUMENT for settings that do not go together.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "broker/store/settings/topic_rules.h"
#include "common/status.h"

namespace belfry::store {

struct TopicChange {
  // A topic, or with is_filter the text of a RuleFilter.
  std::string name{};
  bool is_filter = false;
  // Forget what was set at run time: the configuration decides again. Goes with nothing below.
  bool reset = false;
  std::optional<ReplayKind> replay{};
  std::optional<Durability> durability{};
  std::optional<Duration> retain_age{};
  std::optional<uint64_t> retain_bytes{};
  std::optional<uint64_t> retain_messages{};
  std::optional<uint64_t> replicas{};
  std::optional<uint32_t> keys{};
  // Messages may go with the log that a topic loses.
  bool delete_messages = false;
  // Without delete_messages, not even a field that it names may delete anything.
  bool protect_messages = false;
  // A filter goes beneath the narrower ones that were set at run time, unless the change comes from
  // a node of release 0.6.
  bool overrides_narrower = false;
  // It fixes all fields, because some node of the cluster knows no other kind of setting.
  bool whole = false;
  ReplicasSource replicas_source = ReplicasSource::kUnknown;
};

// The fields whose new values may delete messages or key-value entries.
SettingFields MayShrink(const TopicChange& change);

// The rules with the change in them. `on_set` gets each topic or filter that is set or reset, with
// the rules as of then: first the one that the change names, then those that stay above it.
using OnSet = std::function<void(const std::string& name, bool is_filter, const TopicRules& rules)>;
StatusOr<TopicRules> Changed(const TopicRules& rules, const TopicChange& change,
                             const OnSet& on_set = {});
// Describes the narrower or overlapping tables and rules whose topics keep less, or have fewer
// replicas, after a change without delete_messages. The text follows "this deletes". Empty: there
// are none.
std::string OverriddenRules(const TopicRules& rules, const TopicRules& next,
                            const TopicChange& change);
// The replication factors of the logs from which the change may delete something without consent.
// `next`: the rules with the change in them.
std::set<uint64_t> TightenedReplicas(const TopicRules& rules, const TopicRules& next,
                                     const TopicChange& change);
// The settings of the topic or filter, if it has what the change names. Setting a filter again
// would put it before those that were set since.
std::optional<TopicSettings> AlreadySet(const TopicRules& rules, const TopicChange& change);
// What these rules say of what is changed.
TopicRules::Answer AnswerOf(const TopicRules& rules, const TopicChange& change);

Status ValidateName(const TopicChange& change);

}  // namespace belfry::store
