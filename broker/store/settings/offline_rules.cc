// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/offline_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/settings_file.h"

namespace belfry::store {
namespace {

// Of two with the same filters: a topic is on disk if it is by both.
TopicRules Both(const TopicRules& one, const TopicRules& other) {
  TopicRules both = one;
  for (const TopicRules* rules : {&one, &other}) {
    rules->topics().ForEach("", [&](const std::string& topic, const TopicSettings&) {
      if (one.ReplayOf(topic) != ReplayKind::kDisk || other.ReplayOf(topic) != ReplayKind::kDisk) {
        both.SetTopic(topic, {});
      }
    });
  }
  return both;
}

}  // namespace

std::string OfflineRules::PathOf(size_t set) const { return fmt::format("{}/{}", folder_, set); }

std::string OfflineRules::StoreFolder() const {
  return std::filesystem::path(folder_).parent_path();
}

void OfflineRules::Read() {
  sets_.clear();
  std::error_code error;
  while (std::filesystem::exists(PathOf(sets_.size()), error)) {
    TopicRules rules;
    if (!ReadSettingsFile(PathOf(sets_.size()), rules).ok()) rules = {};
    sets_.push_back(std::move(rules));
  }
  if (error) sets_.emplace_back();
}

Status OfflineRules::Add(const TopicRules& rules) {
  std::error_code error;
  if (!std::filesystem::exists(StoreFolder(), error) && !error) return {};
  TopicRules set = rules.DiskOnly();
  const auto same = std::find_if(sets_.begin(), sets_.end(), [&](const TopicRules& each) {
    return each.filters() == set.filters();
  });
  if (same != sets_.end()) {
    set = Both(*same, set);
    if (set == *same) return {};
  }
  const auto place = static_cast<size_t>(same - sets_.begin());
  if (Status status = WriteSettingsFile(PathOf(place), set); !status.ok()) return status;
  if (same == sets_.end()) sets_.emplace_back();
  sets_[place] = std::move(set);
  return {};
}

Status OfflineRules::Change(const TopicRules& before, const TopicRules& next) {
  if (before.DiskOnly() == next.DiskOnly()) return {};
  if (Status status = Add(before); !status.ok()) return status;
  return Add(next);
}

bool OfflineRules::OnDisk(std::string_view topic) const {
  return std::all_of(sets_.begin(), sets_.end(), [&](const TopicRules& rules) {
    return rules.ReplayOf(topic) == ReplayKind::kDisk;
  });
}

void OfflineRules::Clear() {
  if (sets_.empty()) return;
  sets_.clear();
  // If it is there again after all, readers are told once more after the next start.
  RemoveAll(folder_);
  (void)SyncFolder(StoreFolder());
}

}  // namespace belfry::store
