// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/rule_list.h"

#include <utility>

#include "broker/api/topic_settings.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/subscription_page.h"
#include "broker/frontend/admin/topic_status.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

constexpr size_t kRulesPerStep = 256;

v1::TopicSettings FieldsOf(const store::PartialSettings& set) {
  namespace field = store::field;
  v1::TopicSettings settings;
  api::FillSettings(set.values, settings);
  const auto lacks = [&set](store::SettingFields bit) { return (set.fields & bit) == 0; };
  if (lacks(field::kReplay)) settings.clear_replay();
  if (lacks(field::kDurability)) settings.clear_durability();
  if (lacks(field::kRetainAge)) settings.clear_retain_age_ms();
  if (lacks(field::kRetainBytes)) settings.clear_retain_bytes();
  if (lacks(field::kRetainMessages)) settings.clear_retain_messages();
  settings.set_replicas(static_cast<uint32_t>(set.values.replicas));
  settings.set_keys(set.values.keys);
  if (lacks(field::kReplicas)) settings.clear_replicas();
  if (lacks(field::kKeys)) settings.clear_keys();
  return settings;
}

}  // namespace

RuleList::RuleList(const ServiceContext& context, rpc::Call& call)
    : context_(context),
      call_(call),
      permission_(call.peer().login),
      rules_(context.topics == nullptr ? std::make_shared<const store::TopicRules>()
                                       : context.topics->rules()) {
  Step();
}

void RuleList::OnWritable() {
  if (std::exchange(waiting_, false)) Step();
}

void RuleList::Write(FilterView filter, store::SettingsSource source,
                     const store::PartialSettings& set) {
  if (!permission_.SeesAllOf(filter)) return;
  v1::TopicRuleStatus rule;
  rule.set_filter(std::string(filter.text));
  rule.set_kind(admin::KindOf(filter));
  rule.set_source(std::string(admin::SourceName(source)));
  *rule.mutable_settings() = FieldsOf(set);
  rpc::WriteMessage(call_, rule);
}

void RuleList::Step() {
  using Source = store::SettingsSource;
  if (ended_) return;
  waiting_ = !call_.writable();
  if (waiting_) return;
  size_t left = kRulesPerStep;
  const store::TopicRules::RunTime& set = rules_->run_time();
  set.topics.AnyAfter(std::string(after_), [&](const std::string& topic, const auto& own) {
    Write({FilterKind::kLiteral, after_ = topic}, Source::kRunTimeTopic, own);
    return --left == 0;
  });
  const auto& tables = rules_->configuration();
  for (; left != 0 && filters_ < set.filters.size() + tables.size(); --left, ++filters_) {
    if (filters_ < set.filters.size()) {
      const store::FilterPart& part = set.filters[filters_];
      Write(RuleFilter::Of(part.match).widest(), Source::kRunTimeFilter, part.set);
    } else {
      const store::FilterSettings& table = tables[filters_ - set.filters.size()];
      Write(RuleFilter::Of(table.match).widest(), Source::kConfiguration, {table.settings});
    }
  }
  if (left == 0) {
    core::Broker& home = context_.broker(call_.reactor());
    return home.node().control(home.self(), [weak = std::weak_ptr(self_)](core::Broker&) {
      if (const auto self = weak.lock()) (*self)->Step();
    });
  }
  ended_ = true;
  if (const auto missing = admin::OthersOf(context_).missing; !missing.empty()) {
    v1::TopicRuleStatus last;
    last.mutable_missing_nodes()->Add(missing.begin(), missing.end());
    rpc::WriteMessage(call_, last);
  }
  call_.Finish(Status());
}

}  // namespace belfry::frontend::grpc
