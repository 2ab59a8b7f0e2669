// SPDX-License-Identifier: Apache-2.0
//
// The filter rules from the configuration and from runtime changes, flattened into *layers*. Each
// layer has all fields, and each intersection of filters has a layer. The first layer that matches
// a topic gives its settings. Layers are indexed by their stem, the text before the first wildcard,
// so a lookup examines only the rules that can match.
//
// Threads: Immutable once shared. Errors: none; the filters passed ValidateRule.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/settings/partial_settings.h"
#include "common/topic/rule_filter.h"
#include "common/topic/topic_settings.h"

namespace belfry::store {

// Where a topic's settings come from.
enum class SettingsSource : uint8_t { kDefault, kConfiguration, kRunTimeFilter, kRunTimeTopic };

struct FilterSettings {
  // The text of a RuleFilter.
  std::string match;
  TopicSettings settings;

  bool operator==(const FilterSettings&) const = default;
};

// A runtime rule: the fields that were set for a filter.
struct FilterPart {
  std::string match;
  PartialSettings set;

  bool operator==(const FilterPart&) const = default;
};

// Returns true if setting `filter` must not affect `rule`, because only `rule` names the broker's
// own topics.
bool Spares(std::string_view filter, std::string_view rule);

class RuleLayers {
 public:
  struct Layer {
    std::string match;
    // The settings before Consistent is applied.
    TopicSettings values{};
    // The filter of the rule that last changed this layer.
    std::string origin{};
    SettingsSource source = SettingsSource::kDefault;
    bool of_run_time = false;
    // A higher rank takes precedence.
    size_t rank = 0;

    TopicSettings settings() const { return of_run_time ? Consistent(values) : values; }
  };

  RuleLayers() = default;
  // Both lists are in order of precedence, highest first.
  RuleLayers(const std::vector<FilterSettings>& configuration,
             const std::vector<FilterPart>& parts);

  // Returns the layer that applies to the topic, or the default layer if no rule matches.
  const Layer& Of(std::string_view topic) const;
  // Returns the layers that apply to the filter's topics, by precedence. The last covers the
  // filter.
  std::vector<const Layer*> Below(const RuleFilter& filter) const;
  // Returns the first runtime layer with exactly this filter, or null.
  const Layer* Find(std::string_view filter) const;
  // Returns the runtime layers, by precedence.
  const std::vector<FilterSettings>& run_time() const { return run_time_; }
  // Returns the rules of the configuration, except those that a runtime layer hides completely.
  const std::vector<FilterSettings>& tables() const { return tables_; }

  // Adds a runtime rule with the highest precedence. Affects only Of, Below and Find.
  void Lay(const FilterPart& part);

 private:
  void Add(Layer layer);

  Layer default_{">"};
  // Layers by their stem, each list in ascending rank.
  std::map<std::string, std::vector<Layer>, std::less<>> by_stem_;
  // The lengths of the stems that end within a topic level.
  std::set<size_t> glob_stem_sizes_;
  size_t ranks_ = 0;
  std::vector<FilterSettings> run_time_;
  std::vector<FilterSettings> tables_;
};

}  // namespace belfry::store
