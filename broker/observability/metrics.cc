// SPDX-License-Identifier: Apache-2.0
#include "broker/observability/metrics.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <limits>

#include "common/check.h"

namespace belfry::observability {
namespace {

bool EndsIn(std::string_view text, std::string_view end) {
  return text.size() >= end.size() && text.substr(text.size() - end.size()) == end;
}

prometheus::MetricType TypeOf(bool counter, bool histogram) {
  if (histogram) return prometheus::MetricType::Histogram;
  return counter ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge;
}

prometheus::ClientMetric::Histogram Cumulative(const std::vector<double>& bounds,
                                               const MetricHistogram& read) {
  BELFRY_CHECK(read.counts.size() == bounds.size() + 1);
  prometheus::ClientMetric::Histogram histogram;
  histogram.sample_sum = read.sum;
  for (size_t i = 0; i < read.counts.size(); ++i) {
    histogram.sample_count += read.counts[i];
    const double bound = i < bounds.size() ? bounds[i] : std::numeric_limits<double>::infinity();
    histogram.bucket.push_back({histogram.sample_count, bound});
  }
  return histogram;
}

bool IsWord(std::string_view name) {
  return !name.empty() && name.front() >= 'a' && name.front() <= 'z' &&
         std::all_of(name.begin(), name.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
         });
}

}  // namespace

void MetricsPage::AddCounter(std::string_view name, std::string_view help, MetricReader read,
                             MetricLabels labels) {
  BELFRY_CHECK(EndsIn(name, "_total"));
  Add(Kind::kCounter, name, help, std::move(read), std::move(labels));
}

void MetricsPage::AddGauge(std::string_view name, std::string_view help, MetricReader read,
                           MetricLabels labels) {
  BELFRY_CHECK(!EndsIn(name, "_total"));
  Add(Kind::kGauge, name, help, std::move(read), std::move(labels));
}

void MetricsPage::AddCounters(std::string_view name, std::string_view help,
                              MetricSamplesReader read) {
  BELFRY_CHECK(EndsIn(name, "_total"));
  FamilyOf(Kind::kCounter, name, help).samples = std::move(read);
}

void MetricsPage::AddGauges(std::string_view name, std::string_view help,
                            MetricSamplesReader read) {
  BELFRY_CHECK(!EndsIn(name, "_total"));
  FamilyOf(Kind::kGauge, name, help).samples = std::move(read);
}

void MetricsPage::AddHistogram(std::string_view name, std::string_view help,
                               std::vector<double> bounds, MetricHistogramReader read) {
  BELFRY_CHECK(!EndsIn(name, "_total") && std::is_sorted(bounds.begin(), bounds.end()));
  Family& family = FamilyOf(Kind::kHistogram, name, help);
  BELFRY_CHECK(!family.histogram);
  family.bounds = std::move(bounds);
  family.histogram = std::move(read);
}

MetricsPage::Family& MetricsPage::FamilyOf(Kind kind, std::string_view name,
                                           std::string_view help) {
  BELFRY_CHECK(IsWord(name) && name.substr(0, 7) == "belfry_");
  BELFRY_CHECK(!help.empty());
  auto family = std::find_if(families_.begin(), families_.end(),
                             [&](const Family& each) { return each.name == name; });
  if (family == families_.end()) {
    families_.push_back({std::string(name), std::string(help), kind, {}, {}, {}, {}});
    family = std::prev(families_.end());
  }
  BELFRY_CHECK(family->kind == kind && family->help == help && !family->samples);
  return *family;
}

void MetricsPage::Add(Kind kind, std::string_view name, std::string_view help, MetricReader read,
                      MetricLabels labels) {
  for (const auto& [label, value] : labels) BELFRY_CHECK(IsWord(label));
  Family& family = FamilyOf(kind, name, help);
  for (const Series& series : family.series) BELFRY_CHECK(series.labels != labels);
  family.series.push_back({std::move(labels), std::move(read)});
}

std::string MetricsPage::Render(const std::function<bool(const MetricLabels&)>& shows) const {
  std::vector<prometheus::MetricFamily> page;
  page.reserve(families_.size());
  for (const Family& family : families_) {
    prometheus::MetricFamily& out = page.emplace_back();
    out.name = family.name;
    out.help = family.help;
    out.type = TypeOf(family.kind == Kind::kCounter, family.kind == Kind::kHistogram);
    if (family.histogram) {
      out.metric.emplace_back().histogram = Cumulative(family.bounds, family.histogram());
    }
    const auto add = [&](const MetricLabels& labels, double value) {
      prometheus::ClientMetric& metric = out.metric.emplace_back();
      for (const auto& [name, text] : labels) metric.label.push_back({name, text});
      (family.kind == Kind::kCounter ? metric.counter.value : metric.gauge.value) = value;
    };
    for (const Series& series : family.series) add(series.labels, series.read());
    if (!family.samples) continue;
    for (const MetricSample& sample : family.samples()) {
      if (!shows || shows(sample.labels)) add(sample.labels, sample.value);
    }
  }
  return prometheus::TextSerializer().Serialize(page);
}

}  // namespace belfry::observability
