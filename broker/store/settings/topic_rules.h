// SPDX-License-Identifier: Apache-2.0
//
// Which settings hold for a topic. Each field comes from the first of these that sets it:
//
//     set at run time for this topic     found by its name
//     set at run time for a filter       the one that was set last comes first
//     [[topics]] of the configuration    in the order of the file
//     none of them: the topic is live
//
// A table of the configuration sets all fields. A filter that is set at run time spares the
// topics that have a rule which begins with "belfry.", unless it does so itself.
//
// What was set is kept in parts, and flattened into whole rules (rule_layers.h). Copies share the
// settings of topics, so a change of one topic costs the same however many have settings.
//
// Threads: a value; Immutable once shared. Errors: none; the settings passed
// ValidateTopicSettings, the filters ValidateRule.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/store/settings/partial_settings.h"
#include "broker/store/settings/persistent_map.h"
#include "broker/store/settings/rule_layers.h"
#include "broker/store/settings/topic_scope.h"
#include "common/topic/filter.h"
#include "common/topic/topic_settings.h"

namespace belfry::store {

class TopicRules {
 public:
  struct Answer {
    TopicSettings settings{};
    SettingsSource source = SettingsSource::kDefault;
    // Of a change in a cluster: see v1::TopicSettings::unconfirmed.
    bool unconfirmed = false;
  };

  // `filter` gets that of the rule, unless the topic itself was set or nothing was.
  Answer For(std::string_view topic, std::string* filter = nullptr) const;
  ReplayKind ReplayOf(std::string_view topic) const { return For(topic).settings.replay; }
  // The first table of the configuration that matches the topic has no replay.
  bool IsDeclaredLive(std::string_view topic) const;
  // Whether every topic that matches has replay; false when in doubt.
  bool OnlyReplay(FilterView filter) const;
  // That of every topic that matches, but for those set by name; none: they differ, or may.
  std::optional<ReplayKind> ReplayOfAll(const RuleFilter& filter) const;
  // The numbers of replicas of the topics with replay that match; more when in doubt.
  std::set<uint64_t> ReplicasWithin(FilterView filter) const;
  using Test = std::function<bool(const TopicSettings&)>;
  // Whether `test` may hold for a topic that matches.
  bool AnyWithin(FilterView filter, const Test& test) const;
  // Whether `test` holds for any topic that matches and is set by name.
  bool AnyTopic(FilterView filter, const Test& test) const;
  // Whether any topic may have such settings. `test` may look at replay, at replicas, and at
  // whether there are keys.
  bool Any(const Test& test) const;
  // Such a topic or filter; none: there is none.
  std::optional<std::string> Example(const Test& test) const;
  // Filters that match at least all replay topics. Beyond `topics_max` topics with settings of
  // their own, that is ">".
  std::vector<Filter> ReplayFilters(size_t topics_max) const;
  // Whether any topic may have replay, or replay on disk.
  bool AnyReplay() const;
  bool AnyDisk() const;

  // All that was set at run time.
  struct RunTime {
    PersistentMap<PartialSettings> topics{};
    // The latest first. A filter has a part for each change whose fields still count.
    std::vector<FilterPart> filters{};
    // See peer::v1::SharedRules::restored_by.
    std::string restored_by{};

    // Of exactly this topic or filter, the latest first.
    std::vector<PartialSettings> PartsOf(std::string_view name, bool is_filter) const;
    bool operator==(const RunTime&) const = default;
  };
  const RunTime& run_time() const { return run_time_; }
  void SetRunTime(RunTime run_time);

  // In a cluster, the highest version of the shared settings that these come from. It is neither
  // stored nor compared.
  uint64_t version() const { return version_; }
  void SetVersion(uint64_t version) { version_ = version; }

  void SetConfiguration(std::vector<FilterSettings> rules);
  const std::vector<FilterSettings>& configuration() const { return configuration_; }
  void SetTopic(std::string_view topic, const TopicSettings& values,
                SettingFields fields = field::kWhole, ReplicasSource source = {});
  void SetFilter(std::string_view filter, const TopicSettings& values,
                 SettingFields fields = field::kWhole, ReplicasSource source = {});
  // The settings of exactly this topic or filter; none: nothing is set for it at run time.
  std::optional<TopicSettings> OfTopic(std::string_view topic) const;
  std::optional<TopicSettings> OfFilter(std::string_view filter) const;
  // The settings of all topics that setting this filter would change.
  std::vector<TopicSettings> Within(std::string_view filter) const;
  // What the configuration says for a rule with exactly this filter.
  std::optional<TopicSettings> OfConfiguration(std::string_view filter) const;
  // What holds for all topics of the filter, by another one; none: that is not one setting.
  std::optional<TopicSettings> OfCover(std::string_view filter) const;
  // False: nothing was set at run time for it.
  bool ForgetTopic(std::string_view topic);
  bool ForgetFilter(std::string_view filter);

  // Rules that say the same of which topics are on disk, and nothing else; those of the
  // configuration as if they were set at run time.
  TopicRules DiskOnly() const;

  // Without the changes that name neither replay nor replicas.
  TopicRules PlacementOnly() const;
  // Whether PlacementOnly has the same filters and configuration for both.
  bool PlacesFiltersLike(const TopicRules& other) const;
  // Changes when a filter's topics get onto the disk, leave it, or get another number of replicas.
  // Topics that are set by name do not count. Never 0.
  uint64_t PlacementDigest() const;
  // The same without the numbers of replicas.
  uint64_t DiskDigest() const;
  const RuleLayers& layers() const { return *layers_; }
  // Some setting names only some fields, which releases up to 0.3 do not know.
  bool has_partial() const;
  // Some setting has a ReplicasSource, which releases up to 0.5 do not know.
  bool has_replicas_sources() const;
  // The topics whose settings may differ from those in `before`.
  TopicScope ChangedSince(const TopicRules& before) const;

  // The whole rules that follow from what was set at run time; the filters in their precedence.
  const PersistentMap<TopicSettings>& topics() const { return topics_; }
  const std::vector<FilterSettings>& filters() const { return layers_->run_time(); }
  bool operator==(const TopicRules& other) const {
    return SameAtRunTime(other) && configuration_ == other.configuration_;
  }
  bool SameAtRunTime(const TopicRules& other) const { return run_time_ == other.run_time_; }

 private:
  // What Any looks at: replay, replicas, and whether there are keys.
  using Kind = std::tuple<ReplayKind, uint64_t, bool>;

  // After a change of the configuration or the filters.
  void Flatten(const TopicScope& changed);
  // Null: the topic has no settings of its own.
  void PutTopic(std::string_view topic, const PartialSettings* set);

  RunTime run_time_;
  std::vector<FilterSettings> configuration_;
  // These follow from the two above.
  std::shared_ptr<const RuleLayers> layers_ = std::make_shared<const RuleLayers>();
  PersistentMap<TopicSettings> topics_;
  // How many of topics_ are of each kind, how many are partial, and how many have a
  // ReplicasSource.
  std::map<Kind, size_t> kinds_;
  size_t partial_topics_ = 0;
  size_t sourced_topics_ = 0;
  uint64_t version_ = 0;
};

}  // namespace belfry::store
