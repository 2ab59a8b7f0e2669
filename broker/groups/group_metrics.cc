// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_metrics.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace belfry::groups {
namespace {

// Beyond this many groups, only those with the highest rank are exported.
constexpr size_t kGroupsWithSeriesMax = 1000;

const std::string& GroupLabel(const v1::GroupStatus& status) { return status.group(); }
const std::string& GroupLabel(const GroupLosses& losses) { return losses.group; }

template <class Numbers, class Read, class Rank>
std::vector<observability::MetricSample> SamplesOf(std::vector<Numbers> groups, Read read,
                                                   Rank rank) {
  if (groups.size() > kGroupsWithSeriesMax) {
    std::ranges::stable_sort(groups, std::greater(), rank);
    groups.resize(kGroupsWithSeriesMax);
  }
  std::vector<observability::MetricSample> samples;
  samples.reserve(groups.size());
  for (const Numbers& group : groups) {
    samples.push_back(
        {{{"group", GroupLabel(group)}}, static_cast<double>(std::invoke(read, group))});
  }
  return samples;
}

template <class Read>
observability::MetricSamplesReader ForEachGroup(const GroupHost& host, Read read) {
  return [&host, read] { return SamplesOf(host.Statuses(), read, &v1::GroupStatus::lag); };
}

// A group that has lost messages often has no lag, and its alert needs the series.
template <class Read>
observability::MetricSamplesReader ForEachLoss(const GroupHost& host, Read read) {
  return [&host, read] {
    return SamplesOf(host.Losses(), read, [read](const GroupLosses& group) {
      return std::pair(std::invoke(read, group) != 0, group.lag);
    });
  };
}

std::vector<observability::MetricSample> WaitingLetterSamples(const GroupHost& host) {
  return SamplesOf(
      host.Statuses(),
      [](const v1::GroupStatus& group) {
        return group.has_dead_waiting() ? static_cast<double>(group.dead_waiting())
                                        : std::numeric_limits<double>::quiet_NaN();
      },
      [](const v1::GroupStatus& group) {
        return std::pair(group.dead_waiting() != 0, group.lag());
      });
}

}  // namespace

void AddGroupMetrics(observability::MetricsPage& page, const GroupHost& host) {
  using Numbers = v1::GroupStatus;
  page.AddGauges("belfry_group_lag_messages",
                 "Messages that the consumer group has not acknowledged yet (consumer lag).",
                 ForEachGroup(host, &Numbers::lag));
  page.AddGauges("belfry_group_lag_seconds",
                 "Age of the consumer group's oldest unacknowledged message.",
                 ForEachGroup(host, [](const Numbers& group) {
                   return static_cast<double>(group.oldest_ms()) / 1000;
                 }));
  page.AddGauges(
      "belfry_group_open_messages",
      "Messages in flight: delivered to a worker of the consumer group and not acknowledged yet.",
      ForEachGroup(host, &Numbers::open));
  page.AddGauges("belfry_group_workers", "Workers in the consumer group.",
                 ForEachGroup(host, &Numbers::workers_total));
  page.AddGauges("belfry_group_dead_letters_waiting",
                 "Dead letters of the consumer group that were neither retried nor discarded.",
                 [&host] { return WaitingLetterSamples(host); });
  page.AddCounters("belfry_group_done_total",
                   "Messages acknowledged by the consumer group's workers.",
                   ForEachGroup(host, &Numbers::done));
  page.AddCounters("belfry_group_failed_total",
                   "Delivery attempts that failed or ended without a result.",
                   ForEachGroup(host, &Numbers::failed));
  page.AddCounters("belfry_group_dead_letters_total",
                   "Messages that the consumer group moved to its dead-letter topic.",
                   ForEachLoss(host, &GroupLosses::dead));
  page.AddCounters("belfry_group_gaps_total",
                   "Gaps (reports of lost messages) that the consumer group received.",
                   ForEachLoss(host, &GroupLosses::gaps));
  page.AddGauges(
      "belfry_group_last_loss_timestamp_seconds",
      "Unix time at which the node last noticed that the consumer group lost messages, or 0.",
      ForEachLoss(host, [](const GroupLosses& group) {
        return static_cast<double>(group.last_loss_unix_us) / 1e6;
      }));
}

}  // namespace belfry::groups
