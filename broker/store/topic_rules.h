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
// What was set is kept in parts. They are flattened into whole rules, with a rule for each
// intersection of filters, so that a lookup is a search for the first match.
//
// Threads: a value; Immutable once shared. Errors: none; the settings passed
// ValidateTopicSettings, the filters ValidateFilter.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/partial_settings.h"
#include "common/topic/filter.h"
#include "common/topic/topic_settings.h"

namespace belfry::store {

// Where a topic's settings come from.
enum class SettingsSource : uint8_t { kDefault, kConfiguration, kRunTimeFilter, kRunTimeTopic };

struct FilterSettings {
  // A wildcard filter.
  std::string match;
  TopicSettings settings;

  bool operator==(const FilterSettings&) const = default;
};

struct FilterPart {
  std::string match;
  PartialSettings set;

  bool operator==(const FilterPart&) const = default;
};

class TopicRules {
 public:
  struct Answer {
    TopicSettings settings{};
    SettingsSource source = SettingsSource::kDefault;
  };

  // `filter` gets that of the rule, unless the topic itself was set or nothing was.
  Answer For(std::string_view topic, std::string* filter = nullptr) const;
  ReplayKind ReplayOf(std::string_view topic) const { return For(topic).settings.replay; }
  // Whether every topic that matches has replay; false when in doubt.
  bool OnlyReplay(FilterView filter) const;
  // That of every topic that matches, but for those set by name; none: they differ, or may.
  std::optional<ReplayKind> ReplayOfAll(FilterView filter) const;
  // The numbers of replicas of the topics with replay that match; more when in doubt.
  std::set<uint64_t> ReplicasWithin(FilterView filter) const;
  // Whether any topic may have replay, or replay on disk.
  bool AnyReplay() const;
  bool AnyDisk() const;

  // All that was set at run time.
  struct RunTime {
    std::map<std::string, PartialSettings, std::less<>> topics{};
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

  void SetConfiguration(std::vector<FilterSettings> rules);
  const std::vector<FilterSettings>& configuration() const { return configuration_; }
  void SetTopic(std::string_view topic, const TopicSettings& values,
                SettingFields fields = field::kWhole);
  void SetFilter(std::string_view filter, const TopicSettings& values,
                 SettingFields fields = field::kWhole);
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

  // The whole rules that follow from what was set at run time; the filters in their precedence.
  const std::map<std::string, TopicSettings, std::less<>>& topics() const { return topics_; }
  const std::vector<FilterSettings>& filters() const { return filters_; }
  bool operator==(const TopicRules& other) const {
    return SameAtRunTime(other) && configuration_ == other.configuration_;
  }
  bool SameAtRunTime(const TopicRules& other) const { return run_time_ == other.run_time_; }

  // A topic or filter with such settings; none: there is none.
  std::optional<std::string> Example(
      const std::function<bool(const TopicSettings&)>& is_such) const;

 private:
  // A rule before it is made Consistent.
  struct Layer {
    std::string match;
    TopicSettings values{};
    // The filter that has changed it last.
    std::string origin{};
    SettingsSource source = SettingsSource::kDefault;
  };

  void Flatten();
  void Lay(const FilterPart& part);
  // The rules that decide for topics of the filter, in their precedence.
  std::vector<Layer> Below(std::string_view filter) const;
  TopicSettings Flattened(std::string_view topic, const PartialSettings& set) const;

  RunTime run_time_;
  std::vector<FilterSettings> configuration_;
  // These follow from the two above. layers_ has those of filters_, in reverse.
  std::map<std::string, TopicSettings, std::less<>> topics_;
  std::vector<FilterSettings> filters_;
  std::vector<Layer> layers_;
};

}  // namespace belfry::store
