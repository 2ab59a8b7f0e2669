// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/shared_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/api/topic_settings.h"
#include "common/fnv1a.h"
#include "common/topic/filter_cover.h"

namespace belfry::replicas {
namespace {

using peer::v1::SharedSetting;

// New nodes start at version 0 or 1, and a change has a ballot or a wall-clock time as its version.
constexpr uint64_t kRestoredVersion = 2;

// Topics come first, as in the digest of older releases.
std::string KeyOf(std::string_view name, bool is_filter) {
  return std::string(is_filter ? "w" : "t").append(name);
}

std::string VersionText(const SharedSetting& setting) {
  return fmt::format("{} {} {} {}\n", setting.wildcard(), setting.version(), setting.node_id(),
                     setting.name());
}

std::pair<uint64_t, const std::string&> OrderOf(const SharedSetting& setting) {
  return {setting.version(), setting.node_id()};
}

// Returns nullopt if the setting was reset.
std::optional<TopicSettings> SettingsOf(const SharedSetting& setting) {
  if (!setting.has_settings()) return std::nullopt;
  const auto settings = api::SettingsOf(setting.settings());
  return settings.ok() ? std::optional(*settings) : std::nullopt;
}

// PartsOf returns a setting's parts, latest first, or none if the setting was reset.
struct VersionedPart {
  store::PartialSettings set;
  uint64_t version;
};
std::vector<VersionedPart> PartsOf(const SharedSetting& setting) {
  std::vector<VersionedPart> parts;
  for (const SharedSetting::Part& part : setting.parts()) {
    const auto values = api::SettingsOf(part.values());
    const auto source = static_cast<store::ReplicasSource>(
        std::min(part.replicas_source(), static_cast<uint32_t>(store::ReplicasSource::kUser)));
    if (values.ok()) parts.push_back({{*values, part.fields(), source}, part.version()});
  }
  const auto whole = parts.empty() ? SettingsOf(setting) : std::nullopt;
  if (whole) parts.push_back({{*whole}, setting.version()});
  return parts;
}

void SetParts(const std::vector<VersionedPart>& parts, SharedSetting& setting) {
  setting.clear_settings();
  setting.clear_parts();
  if (parts.empty()) return;
  TopicSettings all;
  for (auto part = parts.rbegin(); part != parts.rend(); ++part) all = part->set.Over(all);
  api::FillSettings(store::Consistent(all), *setting.mutable_settings());
  const store::PartialSettings& first = parts.front().set;
  if (parts.size() == 1 && first == store::PartialSettings{first.values}) return;
  for (const VersionedPart& part : parts) {
    SharedSetting::Part& out = *setting.add_parts();
    out.set_fields(part.set.fields);
    api::FillSettings(part.set.values, *out.mutable_values());
    out.set_version(part.version);
    out.set_replicas_source(static_cast<uint32_t>(part.set.replicas_source));
  }
}

bool IsLater(const peer::v1::SharedRules& one, const std::optional<peer::v1::SharedRules>& other) {
  // Among nodes that started separately, a node that already had messages decides the replication
  // factor.
  const auto order = [](const peer::v1::SharedRules& rules) {
    return std::tuple(rules.version(), rules.copies() == 0, rules.node_id());
  };
  return !other || order(*other) < order(one);
}

}  // namespace

peer::v1::SharedRules SharedRulesOf(const std::vector<store::FilterSettings>& rules) {
  peer::v1::SharedRules shared;
  for (const store::FilterSettings& rule : rules) {
    SharedSetting& one = *shared.add_rules();
    one.set_name(rule.match);
    api::FillSettings(rule.settings, *one.mutable_settings());
  }
  return shared;
}

std::vector<store::FilterSettings> RulesOf(const peer::v1::SharedRules& shared) {
  std::vector<store::FilterSettings> rules;
  for (const SharedSetting& one : shared.rules()) {
    rules.push_back({one.name(), SettingsOf(one).value_or(TopicSettings())});
  }
  return rules;
}

uint64_t DigestOf(const std::vector<store::FilterSettings>& rules) {
  std::string text;
  for (const store::FilterSettings& rule : rules) {
    const TopicSettings& settings = rule.settings;
    text += fmt::format("\n\n{}\n{} {} {} {} {}", rule.match, ReplayKindName(settings.replay),
                        DurabilityName(settings.durability), settings.retain_age.count(),
                        settings.retain_bytes, settings.retain_messages);
    // A single replica is left out, so that the digest matches that of releases without
    // replication.
    if (settings.replicas != 1) text += fmt::format(" {}", settings.replicas);
    if (settings.keys != 0) text += fmt::format(" keys {}", settings.keys);
  }
  return Fnv1a(text);
}

const SharedSetting* SharedSettings::Find(std::string_view name, bool is_filter) const {
  return settings_.Find(KeyOf(name, is_filter));
}

SharedSetting SharedSettings::Renewed(std::string_view name, bool is_filter, const By& by) {
  version_ = std::max(version_ + 1, by.version);
  SharedSetting setting;
  const SharedSetting* const old = Find(name, is_filter);
  if (old != nullptr) setting.set_replay_version(old->replay_version());
  if (by.changes_replay) setting.set_replay_version(version_);
  setting.set_name(std::string(name));
  setting.set_wildcard(is_filter);
  setting.set_version(version_);
  setting.set_node_id(by.node_id);
  return setting;
}

void SharedSettings::Put(const SharedSetting& setting) {
  if (const SharedSetting* const old = Find(setting.name(), setting.wildcard())) {
    hashes_ -= Fnv1a(VersionText(*old));
    if (!old->parts().empty()) --partial_;
  }
  hashes_ += Fnv1a(VersionText(setting));
  replay_version_ = std::max(replay_version_, setting.replay_version());
  if (!setting.parts().empty()) ++partial_;
  settings_.Set(KeyOf(setting.name(), setting.wildcard()), setting);
  if (setting.wildcard()) return;
  const std::vector<VersionedPart> parts = PartsOf(setting);
  if (parts.empty()) return topics_.Erase(setting.name());
  topics_.Set(setting.name(), parts.front().set);
}

void SharedSettings::Change(const std::string& name, bool is_filter, const store::TopicRules& rules,
                            const By& by, bool delete_messages) {
  const SharedSetting* const old = Find(name, is_filter);
  const std::vector<VersionedPart> before = PartsOf(old == nullptr ? SharedSetting() : *old);
  SharedSetting setting = Renewed(name, is_filter, by);
  setting.set_delete_messages(delete_messages);
  std::vector<VersionedPart> parts;
  for (const store::PartialSettings& set : rules.run_time().PartsOf(name, is_filter)) {
    // All parts but the first remain from earlier changes, and keep their precedence.
    const auto earlier = std::find_if(before.begin(), before.end(), [&](const VersionedPart& part) {
      return part.set.whole() == set.whole() && (part.set.fields & set.fields) != 0;
    });
    parts.push_back({set, parts.empty() || earlier == before.end() ? version_ : earlier->version});
  }
  SetParts(parts, setting);
  Put(setting);
}

void SharedSettings::ChangeInPlace(const store::TopicRules::RunTime& next, const By& by) {
  const uint64_t version = std::max(version_ + 1, by.version);
  store::PersistentMap(settings_).ForEach("", [&](const std::string&, SharedSetting setting) {
    std::vector<VersionedPart> parts = PartsOf(setting);
    const auto sets = next.PartsOf(setting.name(), setting.wildcard());
    if (sets.size() != parts.size() || std::ranges::equal(sets, parts, {}, {}, &VersionedPart::set))
      return;
    for (size_t i = 0; i < parts.size(); ++i) parts[i].set = sets[i];
    SetParts(parts, setting);
    setting.set_version(version_ = version);
    Put(setting);
  });
}

void SharedSettings::Learn(const store::TopicRules& rules, const std::string& node_id) {
  const By by = {node_id};
  const store::TopicRules::RunTime& now = rules.run_time();
  std::set<std::string> same;
  store::PersistentMap(settings_).ForEach("",
                                          [&](const std::string& key, const SharedSetting& old) {
                                            std::vector<store::PartialSettings> known;
                                            for (const VersionedPart& part : PartsOf(old))
                                              known.push_back(part.set);
                                            if (known == now.PartsOf(old.name(), old.wildcard())) {
                                              same.insert(key);
                                            } else {
                                              Put(Renewed(old.name(), old.wildcard(), by));
                                            }
                                          });
  const auto add = [&](const std::string& name, const store::PartialSettings& set,
                       bool is_filter = false) {
    if (same.contains(KeyOf(name, is_filter))) return;
    const SharedSetting* const old = Find(name, is_filter);
    std::vector<VersionedPart> parts = PartsOf(old == nullptr ? SharedSetting() : *old);
    SharedSetting setting = Renewed(name, is_filter, by);
    parts.insert(parts.begin(), {set, version_});
    SetParts(parts, setting);
    Put(setting);
  };
  // The list ends with the filter that was set first, which must get the lowest version.
  for (auto part = now.filters.rbegin(); part != now.filters.rend(); ++part) {
    add(part->match, part->set, /*is_filter=*/true);
  }
  now.topics.ForEach("", add);
}

void SharedSettings::SetHomes(const std::vector<std::string>& nodes) {
  rules_->mutable_homes()->Assign(nodes.begin(), nodes.end());
}

void SharedSettings::Found(const std::vector<std::string>& homes, InitialReplication copies,
                           const By& by) {
  peer::v1::SharedRules rules = *rules_;
  rules.mutable_homes()->Assign(homes.begin(), homes.end());
  rules.set_copies(copies.usual);
  rules.set_awaits_copies(copies.awaited);
  ChangeRules(rules, by);
}

void SharedSettings::Begin(const std::vector<store::FilterSettings>& rules,
                           InitialReplication copies) {
  if (rules_) return;
  rules_ = SharedRulesOf(rules);
  if (copies.usual == 1) return;
  rules_->set_copies(copies.usual);
  rules_->set_awaits_copies(copies.awaited);
}

void SharedSettings::BeginRestored(const std::string& node_id, uint64_t restore_id,
                                   const std::vector<std::string>& homes, uint32_t copies,
                                   const std::vector<store::FilterSettings>& rules) {
  rules_ = SharedRulesOf(rules);
  rules_->set_version(kRestoredVersion);
  // The node ID changes the digest, so that the nodes of another restore notice the difference.
  rules_->set_node_id(fmt::format("{}/{}", node_id, restore_id));
  rules_->set_restored_by(node_id);
  rules_->set_restore_id(restore_id);
  rules_->set_copies(copies);
  SetHomes(homes);
}

bool SharedSettings::begins_restored() const {
  return rules_version() == kRestoredVersion && !rules_->restored_by().empty();
}

bool SharedSettings::IsOfAnotherRestore(const peer::v1::SharedRules& others) const {
  if (std::min(rules_version(), others.version()) < kRestoredVersion) return false;
  const bool have_ids = rules_->restore_id() != 0 && others.restore_id() != 0;
  return rules_->restored_by() != others.restored_by() ||
         (have_ids && rules_->restore_id() != others.restore_id());
}

void SharedSettings::Establish() {
  if (rules_version() == 0) rules_->set_version(1);
}

bool SharedSettings::assumes_new_cluster() const {
  return rules_version() == 0 ? copies() != 1 : rules_version() == 1 && awaits_copies();
}

void SharedSettings::KeepSingleReplica(const std::string& node_id) {
  // The node ID changes the digest, so that other nodes fetch the rules. The version stays, so that
  // every real change wins.
  rules_->set_node_id(node_id);
  rules_->clear_copies();
  rules_->clear_awaits_copies();
}

void SharedSettings::ChangeRules(const peer::v1::SharedRules& rules, const By& by) {
  const uint64_t version = std::max(rules_version() + 1, by.version);
  const peer::v1::SharedRules before = shared_rules();
  rules_ = rules;
  if (rules.copies() == 0) rules_->set_copies(before.copies());
  if (before.copies_chosen()) rules_->set_copies_chosen(true);
  if (rules.nodes().empty()) *rules_->mutable_nodes() = before.nodes();
  if (rules.homes().empty()) *rules_->mutable_homes() = before.homes();
  if (!rules.has_zones() && before.has_zones()) *rules_->mutable_zones() = before.zones();
  if (rules_->zones().nodes().empty()) rules_->clear_zones();
  if (!rules.has_removed() && before.has_removed()) *rules_->mutable_removed() = before.removed();
  rules_->set_restored_by(before.restored_by());
  rules_->set_restore_id(before.restore_id());
  rules_->set_replay_version(by.changes_replay ? version : before.replay_version());
  rules_->set_version(version);
  rules_->set_node_id(by.node_id);
}

bool SharedSettings::ChangesReplayAfter(uint64_t version, FilterView topics) const {
  if (replay_version() <= version) return false;
  if (rules_ && rules_->replay_version() > version) return true;
  const auto concerns = [&](const std::string&, const SharedSetting& setting) {
    if (setting.replay_version() <= version) return false;
    return setting.wildcard() ? RuleFilter::Of(setting.name()).Meets(topics)
                              : Matches(topics, setting.name());
  };
  return settings_.Any(KeyOf("", true), concerns) ||
         settings_.Any(KeyOf(PrefixOf(topics), false), concerns);
}

std::vector<std::string> SharedSettings::nodes() const {
  if (!rules_) return {};
  return {rules_->nodes().begin(), rules_->nodes().end()};
}

std::vector<std::string> SharedSettings::removed() const {
  if (!rules_) return {};
  return {rules_->removed().nodes().begin(), rules_->removed().nodes().end()};
}

std::map<std::string, std::string> SharedSettings::zones() const {
  std::map<std::string, std::string> zones;
  if (!rules_) return zones;
  for (const auto& node : rules_->zones().nodes()) zones[node.node_id()] = node.zone();
  return zones;
}

std::vector<std::string> SharedSettings::homes() const {
  if (!rules_) return {};
  return {rules_->homes().begin(), rules_->homes().end()};
}

std::optional<std::vector<store::FilterSettings>> SharedSettings::rules() const {
  if (!rules_) return std::nullopt;
  return RulesOf(*rules_);
}

bool SharedSettings::IsNews(const SharedSetting& setting) const {
  const SharedSetting* const known = Find(setting.name(), setting.wildcard());
  return known == nullptr || OrderOf(*known) < OrderOf(setting);
}

bool SharedSettings::Take(const peer::v1::SharedSettings& others) {
  const bool joins = rules_ && rules_version() == 0 && others.rules().version() != 0;
  // A joining node drops the settings that it had on its own.
  if (joins) {
    settings_ = {};
    topics_ = {};
    partial_ = hashes_ = 0;
  }
  bool any = others.has_rules() && IsLater(others.rules(), rules_);
  if (any) {
    const std::vector<std::string> known = homes();
    // Before a node joins, only KeepSingleReplica sets the node ID.
    const std::string keeps_one_copy = joins ? rules_->node_id() : "";
    rules_ = others.rules();
    if (!keeps_one_copy.empty() && assumes_new_cluster()) KeepSingleReplica(keeps_one_copy);
    // Rules that a release up to 0.2 stored have no homes.
    if (rules_->homes().empty()) SetHomes(known);
  }
  for (const SharedSetting& setting : others.settings()) {
    if (!IsNews(setting)) continue;
    Put(setting);
    version_ = std::max(version_, setting.version());
    any = true;
  }
  return any;
}

peer::v1::SharedSettings SharedSettings::Deletions(const peer::v1::SharedSettings& others) const {
  peer::v1::SharedSettings deletions;
  for (const SharedSetting& setting : others.settings()) {
    if (setting.delete_messages() && IsNews(setting)) *deletions.add_settings() = setting;
  }
  return deletions;
}

void SharedSettings::PutInto(store::TopicRules& rules) const {
  store::TopicRules::RunTime all{.topics = topics_};
  std::vector<std::pair<VersionedPart, const SharedSetting*>> filters;
  settings_.ForEach(KeyOf("", true), [&](const std::string&, const SharedSetting& setting) {
    for (const VersionedPart& part : PartsOf(setting)) filters.emplace_back(part, &setting);
  });
  std::stable_sort(filters.begin(), filters.end(), [](const auto& a, const auto& b) {
    return std::tie(a.first.version, a.second->node_id()) >
           std::tie(b.first.version, b.second->node_id());
  });
  for (const auto& [part, setting] : filters) all.filters.push_back({setting->name(), part.set});
  if (rules_) {
    rules.SetConfiguration(RulesOf(*rules_));
    all.restored_by = rules_->restored_by();
  }
  rules.SetRunTime(std::move(all));
  rules.SetVersion(version());
}

uint64_t SharedSettings::digest() const {
  if (rules_version() == 0) return 1;
  std::string changes = fmt::format("{} {}\n", rules_->version(), rules_->node_id());
  if (has_partial()) {
    changes += std::to_string(hashes_);
  } else {
    // Nodes of 0.6 compute the digest this way too.
    settings_.ForEach(
        "", [&](const std::string&, const SharedSetting& one) { changes += VersionText(one); });
  }
  return Fnv1a(changes) | 1;
}

peer::v1::SharedSettings SharedSettings::all() const {
  return rules_version() == 0 ? peer::v1::SharedSettings() : Whole();
}

peer::v1::SharedSettings SharedSettings::Since(const SharedSettings& before) const {
  peer::v1::SharedSettings news;
  if (rules_) *news.mutable_rules() = *rules_;
  settings_.ForEachChange(before.settings_, [&](const std::string&, const SharedSetting* setting) {
    if (setting != nullptr) *news.add_settings() = *setting;
  });
  return news;
}

}  // namespace belfry::replicas
