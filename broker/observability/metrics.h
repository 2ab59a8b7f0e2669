// SPDX-License-Identifier: Apache-2.0
//
// The /metrics page. A metric is a callback that reads a number somebody keeps anyway, called when
// the page is rendered: nothing on the hot path knows Prometheus. Labels are fixed when a metric is
// added, so the number of series is bounded by the code that adds them, never by what clients send.
// Only for what comes and goes (peers) they are read with the values; whoever reads them bounds how
// many there are.
//
// Names are belfry_<folder>_<noun>_<unit> with base units (seconds, bytes); counters end in _total,
// gauges do not. Lifecycle: metrics are added while the broker is put together, before the page is
// first served; whatever a callback reads outlives the page. Threads: Add* is Confined to the
// thread that builds the broker; afterwards Render is Thread-safe as far as the callbacks are. How
// it fails: a name against these rules, or added twice with the same labels, is a bug (CHECK).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace belfry::observability {

using MetricLabels = std::vector<std::pair<std::string, std::string>>;
using MetricReader = std::function<double()>;
struct MetricSample {
  MetricLabels labels;
  double value = 0;
};
using MetricSamplesReader = std::function<std::vector<MetricSample>()>;
// What was counted in each bucket alone; the last has no bound.
struct MetricHistogram {
  std::vector<uint64_t> counts;
  double sum = 0;
};
using MetricHistogramReader = std::function<MetricHistogram()>;

class MetricsPage {
 public:
  // Several metrics of one name differ in their labels and have the same help.
  void AddCounter(std::string_view name, std::string_view help, MetricReader read,
                  MetricLabels labels = {});
  void AddGauge(std::string_view name, std::string_view help, MetricReader read,
                MetricLabels labels = {});

  // All of one name, read together.
  void AddCounters(std::string_view name, std::string_view help, MetricSamplesReader read);
  void AddGauges(std::string_view name, std::string_view help, MetricSamplesReader read);

  // The upper bounds of its buckets, but for the last.
  void AddHistogram(std::string_view name, std::string_view help, std::vector<double> bounds,
                    MetricHistogramReader read);

  // In Prometheus' text format 0.0.4, in the order of adding.
  // `shows`: which of the samples whose labels are read with them; none: all.
  std::string Render(const std::function<bool(const MetricLabels&)>& shows = nullptr) const;

 private:
  enum class Kind { kCounter, kGauge, kHistogram };
  struct Series {
    MetricLabels labels;
    MetricReader read;
  };
  struct Family {
    std::string name;
    std::string help;
    Kind kind;
    std::vector<Series> series;
    // Instead of those; may be none.
    MetricSamplesReader samples;
    // Of a histogram, which is one series.
    std::vector<double> bounds;
    MetricHistogramReader histogram;
  };

  Family& FamilyOf(Kind kind, std::string_view name, std::string_view help);
  void Add(Kind kind, std::string_view name, std::string_view help, MetricReader read,
           MetricLabels labels);

  std::vector<Family> families_;
};

}  // namespace belfry::observability
