// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/rule_layers.h"

#include <algorithm>
#include <utility>

#include "common/topic/group_topics.h"

namespace belfry::store {
namespace {

using Layer = RuleLayers::Layer;

// Returns the prefix that all topics of the filter share. For a wildcard filter, the prefix has
// only whole levels, each with its dot.
std::string_view StemOf(FilterView filter) {
  const std::string_view prefix = PrefixOf(filter);
  return filter.kind == FilterKind::kWildcard ? prefix.substr(0, prefix.rfind('.') + 1) : prefix;
}

// Visits the lists whose layers may overlap the filter.
void ForEachList(auto& by_stem, const std::set<size_t>& glob_stem_sizes, FilterView filter,
                 const auto& visit) {
  const std::string_view stem = StemOf(filter);
  const auto visit_prefix = [&](size_t size) {
    if (const auto list = by_stem.find(stem.substr(0, size)); list != by_stem.end()) {
      visit(list->second);
    }
  };
  visit_prefix(0);
  for (size_t size = 0; (size = stem.find('.', size) + 1) != 0;) visit_prefix(size);
  for (const size_t size : glob_stem_sizes) {
    if (size > stem.size()) break;
    if (stem[size - 1] != '.') visit_prefix(size);
  }
  if (filter.kind == FilterKind::kLiteral) return;
  for (auto list = by_stem.upper_bound(stem);
       list != by_stem.end() && list->first.starts_with(stem); ++list) {
    visit(list->second);
  }
}

void SortByPrecedence(std::vector<const Layer*>& layers) {
  std::ranges::sort(layers, std::greater(), &Layer::rank);
}

}  // namespace

bool Spares(std::string_view filter, std::string_view rule) {
  return IsOwnTopic(rule) && !IsOwnTopic(filter);
}

RuleLayers::RuleLayers(const std::vector<FilterSettings>& configuration,
                       const std::vector<FilterPart>& parts) {
  for (auto rule = configuration.rbegin(); rule != configuration.rend(); ++rule) {
    Add({rule->match, rule->settings, rule->match, SettingsSource::kConfiguration});
  }
  for (auto part = parts.rbegin(); part != parts.rend(); ++part) Lay(*part);
  std::vector<const Layer*> laid;
  for (const auto& [stem, list] : by_stem_) {
    for (const Layer& layer : list) {
      if (layer.of_run_time) laid.push_back(&layer);
    }
  }
  SortByPrecedence(laid);
  for (const Layer* layer : laid) run_time_.push_back({layer->match, layer->settings()});
  for (const FilterSettings& table : configuration) {
    if (laid.empty() || !Below(RuleFilter::Of(table.match)).back()->of_run_time) {
      tables_.push_back(table);
    }
  }
}

void RuleLayers::Add(Layer layer) {
  layer.rank = ++ranks_;
  const std::string stem(StemOf(RuleFilter::Of(layer.match).widest()));
  if (!stem.empty() && stem.back() != '.') glob_stem_sizes_.insert(stem.size());
  by_stem_[stem].push_back(std::move(layer));
}

void RuleLayers::Lay(const FilterPart& part) {
  if (part.set.whole()) {
    return Add({part.match, part.set.values, part.match, SettingsSource::kRunTimeFilter, true});
  }
  const RuleFilter filter = RuleFilter::Of(part.match);
  std::vector<Layer> laid;
  for (const Layer* below : Below(filter)) {
    Layer layer = *below;
    if (!Spares(part.match, layer.match)) {
      layer = {layer.match, part.set.Over(layer.values), part.match,
               SettingsSource::kRunTimeFilter};
    }
    layer.match = RuleFilter::Intersect(part.match, layer.match);
    layer.of_run_time = true;
    const bool is_hidden = std::ranges::any_of(laid, [&](const Layer& above) {
      return RuleFilter::Of(above.match).Covers(RuleFilter::Of(layer.match));
    });
    if (!is_hidden) laid.push_back(std::move(layer));
  }
  ForEachList(by_stem_, glob_stem_sizes_, filter.widest(), [&](std::vector<Layer>& list) {
    std::erase_if(list, [&](const Layer& layer) {
      return layer.of_run_time && filter.Covers(RuleFilter::Of(layer.match));
    });
  });
  for (; !laid.empty(); laid.pop_back()) Add(std::move(laid.back()));
}

const Layer& RuleLayers::Of(std::string_view topic) const {
  const Layer* first = &default_;
  ForEachList(by_stem_, glob_stem_sizes_, {FilterKind::kLiteral, topic},
              [&](const std::vector<Layer>& list) {
                for (auto layer = list.rbegin(); layer != list.rend() && layer->rank > first->rank;
                     ++layer) {
                  if (RuleFilter::Of(layer->match).Matches(topic)) first = &*layer;
                }
              });
  return *first;
}

std::vector<const Layer*> RuleLayers::Below(const RuleFilter& filter) const {
  std::vector<const Layer*> below;
  ForEachList(by_stem_, glob_stem_sizes_, filter.widest(), [&](const std::vector<Layer>& list) {
    for (const Layer& layer : list) {
      if (RuleFilter::Of(layer.match).Meets(filter)) below.push_back(&layer);
    }
  });
  SortByPrecedence(below);
  const auto cover = std::ranges::find_if(
      below, [&](const Layer* layer) { return RuleFilter::Of(layer->match).Covers(filter); });
  if (cover == below.end()) {
    below.push_back(&default_);
  } else {
    below.erase(cover + 1, below.end());
  }
  return below;
}

const Layer* RuleLayers::Find(std::string_view filter) const {
  const auto list = by_stem_.find(StemOf(RuleFilter::Of(filter).widest()));
  if (list == by_stem_.end()) return nullptr;
  const auto found =
      std::find_if(list->second.rbegin(), list->second.rend(),
                   [&](const Layer& one) { return one.of_run_time && one.match == filter; });
  return found == list->second.rend() ? nullptr : &*found;
}

}  // namespace belfry::store
