// SPDX-License-Identifier: Apache-2.0
//
// The rules for filters, of the configuration and of run time, flattened: each layer has all
// fields, and there is a layer for each intersection of filters. The first layer that matches
// decides. Layers are indexed by the levels before their first wildcard, so a lookup costs by the
// rules that can match.
//
// Threads: Immutable. Errors: none; the filters passed ValidateRule.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/partial_settings.h"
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

struct FilterPart {
  std::string match;
  PartialSettings set;

  bool operator==(const FilterPart&) const = default;
};

// Setting `filter` leaves the topics of this rule alone.
bool Spares(std::string_view filter, std::string_view rule);

class RuleLayers {
 public:
  struct Layer {
    std::string match;
    // Before they are made Consistent.
    TopicSettings values{};
    // The filter that has changed it last.
    std::string origin{};
    SettingsSource source = SettingsSource::kDefault;
    bool of_run_time = false;
    // The higher one comes first.
    size_t rank = 0;

    TopicSettings settings() const { return of_run_time ? Consistent(values) : values; }
  };

  RuleLayers() = default;
  // Both in their precedence.
  RuleLayers(const std::vector<FilterSettings>& configuration,
             const std::vector<FilterPart>& parts);

  // The layer that decides for the topic; the default one if no rule matches.
  const Layer& Of(std::string_view topic) const;
  // The layers that decide for topics of the filter, in their precedence. The last one covers it.
  std::vector<const Layer*> Below(const RuleFilter& filter) const;
  // The first layer of run time with exactly this filter, or null.
  const Layer* Find(std::string_view filter) const;
  // The layers of run time, in their precedence.
  const std::vector<FilterSettings>& run_time() const { return run_time_; }

 private:
  void Add(Layer layer);
  void Lay(const FilterPart& part);

  Layer default_{">"};
  // Each list by rank.
  std::map<std::string, std::vector<Layer>, std::less<>> by_stem_;
  size_t ranks_ = 0;
  std::vector<FilterSettings> run_time_;
};

}  // namespace belfry::store
