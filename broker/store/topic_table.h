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

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/replay/replay_topic.h"
#include "broker/core/replay/topic_settings.h"
#include "broker/store/simulation_hooks.h"
#include "common/mutex.h"
#include "common/ref_counted.h"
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
    const auto entry = topics_.find((*found)->handle->id());
    Ref<Topic> topic = std::move(entry->second.topic);
    names_.erase(found);
    topics_.erase(entry);
    return topic;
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

  static Ref<Topic> Retained(Topic* topic) {
    topic->Retain();
    return Ref<Topic>::Adopt(topic);
  }

  mutable SharedMutex mutex_;
  absl::flat_hash_map<uint64_t, Entry> topics_ BELFRY_GUARDED_BY(mutex_);
  absl::flat_hash_set<Topic*, Hash, Equal> names_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::store
