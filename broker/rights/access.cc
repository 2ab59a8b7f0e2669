// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/access.h"

#include <algorithm>

namespace belfry::rights {
namespace {

// Returns true if every allow rule of `layer` that overlaps `pattern` is strictly narrower than it.
bool Narrows(const Grants& layer, Right right, const TopicPattern& pattern) {
  bool narrows = true;
  layer.ForEach(right, [&](Grants::Effect effect, const Grants::Rule& rule) {
    if (effect == Grants::Effect::kDeny || !rule.pattern.Meets(pattern.filter())) return;
    const bool is_less =
        pattern.Covers(rule.pattern.filter()) && !rule.pattern.Covers(pattern.filter());
    narrows = narrows && is_less;
  });
  return narrows;
}

}  // namespace

std::shared_ptr<const Access> Access::Everything(std::string user) {
  auto access = std::make_shared<Access>(std::move(user), Layers());
  access->everything_ = true;
  return access;
}

Decision Access::Decide(Right right, FilterView what) const {
  Decision decision;
  decision.allowed = everything_;
  for (const auto& layer : layers_) {
    decision = layer->Decide(right, what);
    if (!decision.allowed) break;
  }
  if (decision.allowed || everybody_ == nullptr) return decision;
  const Decision common = everybody_->Decide(right, what);
  return common.allowed ? common : decision;
}

std::vector<Access::Rule> Access::RulesFor(Right right) const {
  std::vector<Rule> rules;
  const auto add = [&](Grants::Effect wanted, const auto& has_effect) {
    for (const auto& layer : layers_) {
      layer->ForEach(right, [&](Grants::Effect effect, const Grants::Rule& rule) {
        if (effect == wanted && has_effect(layer, rule)) rules.push_back({effect, &rule});
      });
    }
  };
  add(Grants::Effect::kAllow, [&](const auto& own, const Grants::Rule& rule) {
    return std::none_of(layers_.begin(), layers_.end(), [&](const auto& layer) {
      return layer != own && Narrows(*layer, right, rule.pattern);
    });
  });
  const size_t permissions = rules.size();
  add(Grants::Effect::kDeny, [&](const auto&, const Grants::Rule& rule) {
    return std::any_of(rules.begin(), rules.begin() + static_cast<ptrdiff_t>(permissions),
                       [&](const Rule& permission) {
                         return rule.pattern.Meets(permission.rule->pattern.filter());
                       });
  });
  if (everybody_ != nullptr) {
    const std::vector<Rule> common = everybody_->RulesFor(right);
    rules.insert(rules.end(), common.begin(), common.end());
  }
  return rules;
}

bool Access::Has(Right right) const {
  return everything_ || (everybody_ != nullptr && everybody_->Has(right)) ||
         (!layers_.empty() && std::all_of(layers_.begin(), layers_.end(),
                                          [&](const auto& layer) { return layer->Has(right); }));
}

bool Access::HasUpstream() const {
  return everything_ ||
         (!layers_.empty() && std::all_of(layers_.begin(), layers_.end(),
                                          [](const auto& layer) { return layer->upstream(); }));
}

}  // namespace belfry::rights
