// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_metrics.h"

#include <algorithm>
#include <functional>
#include <vector>

namespace belfry::groups {
namespace {

// With more groups, those with the greatest lag have series.
constexpr size_t kGroupsWithSeriesMax = 1000;

template <class Read>
observability::MetricSamplesReader ForEachGroup(const GroupHost& host, Read read) {
  return [&host, read] {
    std::vector<v1::GroupStatus> groups = host.Statuses();
    if (groups.size() > kGroupsWithSeriesMax) {
      std::stable_sort(groups.begin(), groups.end(),
                       [](const auto& a, const auto& b) { return a.lag() > b.lag(); });
      groups.resize(kGroupsWithSeriesMax);
    }
    std::vector<observability::MetricSample> samples;
    samples.reserve(groups.size());
    for (const v1::GroupStatus& group : groups) {
      samples.push_back(
          {{{"group", group.group()}}, static_cast<double>(std::invoke(read, group))});
    }
    return samples;
  };
}

}  // namespace

void AddGroupMetrics(observability::MetricsPage& page, const GroupHost& host) {
  using Numbers = v1::GroupStatus;
  page.AddGauges("belfry_group_lag_messages", "Messages of the group that are not done.",
                 ForEachGroup(host, &Numbers::lag));
  page.AddGauges("belfry_group_lag_seconds", "Age of the group's oldest message that is not done.",
                 ForEachGroup(host, [](const Numbers& group) {
                   return static_cast<double>(group.oldest_ms()) / 1000;
                 }));
  page.AddGauges("belfry_group_open_messages", "Messages that the group's workers have.",
                 ForEachGroup(host, &Numbers::open));
  page.AddGauges("belfry_group_workers", "Workers of the group.",
                 ForEachGroup(host, &Numbers::workers_total));
  page.AddCounters("belfry_group_done_total", "Messages that the group's workers have done.",
                   ForEachGroup(host, &Numbers::done));
  page.AddCounters("belfry_group_failed_total", "Tries that failed, or ended without a result.",
                   ForEachGroup(host, &Numbers::failed));
  page.AddCounters("belfry_group_dead_letters_total", "Messages that went to the dead letters.",
                   ForEachGroup(host, &Numbers::dead));
  page.AddCounters("belfry_group_gaps_total", "Gaps: the group has lost messages.",
                   ForEachGroup(host, &Numbers::gaps));
}

}  // namespace belfry::groups
