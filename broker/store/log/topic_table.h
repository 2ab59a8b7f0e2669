// SPDX-License-Identifier: Apache-2.0
//
// The topics of a store by name and by id, with their settings: what every log has to have.
//
// `Topic` is what a log keeps of one topic. It is counted, and has a `handle`, the ReplayTopic that
// all others see of it.
//
// Threads: Thread-safe. Ownership: counted; a topic that was taken out lives as long as somebody
// works with it.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/replay/replay_catalog.h"
#include "broker/core/replay/replay_topic.h"
#include "broker/core/replay/topic_settings.h"
#include "broker/store/log/simulation_hooks.h"
#include "common/mutex.h"
#include "common/ref_counted.h"
#include "common/topic/filter.h"
#include "common/topic/topic.h"

namespace belfry::store {

template <class Topic>
class TopicTable {
 public:
  struct Entry {
    Ref<Topic> topic{};
    core::TopicSettings settings{};
  };

  Ref<Topic> Find(std::string_view name) const {
    ReaderLock lock(mutex_);
    const auto found = names_.find(name);
    return found == names_.end() ? Ref<Topic>() : Retained(*found);
  }
  // For a publisher: a log that was idle stays.
  Ref<Topic> Open(std::string_view name) const {
    ReaderLock lock(mutex_);
    const auto found = names_.find(name);
    if (found == names_.end()) return {};
    if ((*found)->handle->idle()) (*found)->handle->SetIdle(false);
    return Retained(*found);
  }
  Ref<Topic> FindId(uint64_t id) const {
    ReaderLock lock(mutex_);
    const auto found = topics_.find(id);
    return found == topics_.end() ? Ref<Topic>() : found->second.topic;
  }
  // As they are now; of a topic that was taken out, none.
  std::optional<core::TopicSettings> SettingsOf(uint64_t id) const {
    ReaderLock lock(mutex_);
    const auto found = topics_.find(id);
    if (found == topics_.end()) return std::nullopt;
    return found->second.settings;
  }

  // The topic of this name; if there is none, the one that `make` returns.
  template <class Make>
  std::pair<Ref<Topic>, bool> FindOrAdd(std::string_view name, const core::TopicSettings& settings,
                                        Make&& make) {
    WriterLock lock(mutex_);
    const auto found = names_.find(name);
    if (found != names_.end()) return {Retained(*found), false};
    Ref<Topic> topic = make();
    names_.insert(topic.get());
    ordered_.emplace(topic->handle->name(), topic->handle->id());
    by_ending_.insert(topic.get());
    topics_.emplace(topic->handle->id(), Entry{topic, settings});
    return {std::move(topic), true};
  }
  Ref<Topic> Configure(std::string_view name, const core::TopicSettings& settings) {
    WriterLock lock(mutex_);
    const auto found = names_.find(name);
    if (found == names_.end()) return {};
    topics_.find((*found)->handle->id())->second.settings = settings;
    return Retained(*found);
  }
  Ref<Topic> Remove(std::string_view name) {
    WriterLock lock(mutex_);
    const auto found = names_.find(name);
    if (found == names_.end()) return {};
    return Erase(**found);
  }
  // False: it has been opened or removed since it became idle. `before` runs under the lock.
  template <class Before>
  bool RemoveIdle(const Topic& topic, Before&& before) {
    WriterLock lock(mutex_);
    if (!topic.handle->idle() || !topics_.contains(topic.handle->id())) return false;
    before();
    Erase(topic);
    return true;
  }

  // Looks at the topics that begin as the filter does, or at those that end as it does, whichever
  // are fewer.
  std::vector<Entry> Matching(FilterView filter) const {
    if (filter.kind == FilterKind::kLiteral) {
      ReaderLock lock(mutex_);
      const auto found = names_.find(filter.text);
      if (found == names_.end()) return {};
      return {topics_.at((*found)->handle->id())};
    }
    const std::string_view prefix = PrefixOf(filter);
    const std::string_view suffix = SuffixOf(filter);
    if ((prefix.empty() && suffix.empty()) || list_topics_in_order) return Among(All(), filter);
    std::vector<Entry> by_prefix;
    std::vector<Entry> by_suffix;
    ReaderLock lock(mutex_);
    auto ending = by_ending_.lower_bound(suffix);
    for (auto at = ordered_.lower_bound(prefix);
         at != ordered_.end() && at->first.starts_with(prefix); ++at) {
      if (Matches(filter, at->first)) by_prefix.push_back(topics_.at(at->second));
      if (suffix.empty()) continue;
      if (ending == by_ending_.end() || !NameOf(*ending).ends_with(suffix)) return by_suffix;
      const Topic* const topic = *ending++;
      if (Matches(filter, NameOf(topic))) by_suffix.push_back(topics_.at(topic->handle->id()));
    }
    return by_prefix;
  }

  // The first matching topics after page.after. `*through` becomes the last one if more may follow.
  std::vector<Entry> Matching(FilterView filter, const core::ReplayCatalog::Page& page,
                              std::string* through) const {
    // The index of endings has another order.
    if (filter.kind == FilterKind::kLiteral || !SuffixOf(filter).empty()) return Matching(filter);
    const std::string_view prefix = PrefixOf(filter);
    std::vector<Entry> found;
    ReaderLock lock(mutex_);
    for (auto at = page.after < prefix ? ordered_.lower_bound(prefix)
                                       : ordered_.upper_bound(std::string_view(page.after));
         at != ordered_.end() && at->first.starts_with(prefix); ++at) {
      if (!Matches(filter, at->first)) continue;
      found.push_back(topics_.at(at->second));
      if (found.size() < page.logs) continue;
      *through = at->first;
      break;
    }
    return found;
  }

  std::vector<Entry> All() const {
    std::vector<Entry> all;
    ReaderLock lock(mutex_);
    all.reserve(topics_.size());
    for (const auto& [id, entry] : topics_) all.push_back(entry);
    if (list_topics_in_order) {
      std::ranges::sort(all, {}, [](const Entry& entry) { return entry.topic->handle->id(); });
    }
    return all;
  }
  size_t size() const {
    ReaderLock lock(mutex_);
    return topics_.size();
  }

 private:
  // By their own names, which need not be kept twice.
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view name) const { return TopicHash(name); }
    size_t operator()(const Topic* topic) const { return TopicHash(topic->handle->name()); }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Topic* a, const Topic* b) const { return a == b; }
    bool operator()(const Topic* a, std::string_view b) const { return a->handle->name() == b; }
    bool operator()(std::string_view a, const Topic* b) const { return a == b->handle->name(); }
  };

  // Compares names from their last byte.
  struct ByEnding {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const {
      const std::string_view one = NameOf(a);
      const std::string_view other = NameOf(b);
      return std::lexicographical_compare(one.rbegin(), one.rend(), other.rbegin(), other.rend());
    }
  };

  static std::string_view NameOf(std::string_view name) { return name; }
  static std::string_view NameOf(const Topic* topic) { return topic->handle->name(); }
  // What all topics that match end with.
  static std::string_view SuffixOf(FilterView filter) {
    if (filter.kind != FilterKind::kWildcard || filter.text.ends_with('>')) return {};
    return filter.text.substr(filter.text.rfind('*') + 1);
  }
  static std::vector<Entry> Among(std::vector<Entry> entries, FilterView filter) {
    std::erase_if(
        entries, [&](const Entry& entry) { return !Matches(filter, entry.topic->handle->name()); });
    return entries;
  }
  Ref<Topic> Erase(const Topic& which) BELFRY_REQUIRES(mutex_) {
    Ref<Topic> topic = std::move(topics_.extract(which.handle->id()).mapped().topic);
    names_.erase(topic.get());
    ordered_.erase(topic->handle->name());
    by_ending_.erase(topic.get());
    return topic;
  }
  static Ref<Topic> Retained(Topic* topic) {
    topic->Retain();
    return Ref<Topic>::Adopt(topic);
  }

  mutable SharedMutex mutex_;
  absl::flat_hash_map<uint64_t, Entry> topics_ BELFRY_GUARDED_BY(mutex_);
  absl::flat_hash_set<Topic*, Hash, Equal> names_ BELFRY_GUARDED_BY(mutex_);
  // Ids by names, which are those of the handles.
  absl::btree_map<std::string_view, uint64_t> ordered_ BELFRY_GUARDED_BY(mutex_);
  absl::btree_set<const Topic*, ByEnding> by_ending_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
