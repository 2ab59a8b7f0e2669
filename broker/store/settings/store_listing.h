// SPDX-License-Identifier: Apache-2.0
//
// Builds one store's part of a listing (core::ReplayCatalog::List) under the current settings: its
// logs, and its evidence of messages that no listed log accounts for.
//
// Threads: Thread-safe; may block on the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "broker/core/replay/replay_catalog.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/settings/topic_rules.h"

namespace belfry::store {

// Describes which topics the settings assign to a store.
struct StoreShare {
  ReplayKind kind = ReplayKind::kDisk;
  // The replication factor of a disk store's topics.
  uint64_t replicas = 1;
  // Tells a memory store whether this node leads a replicated topic. Null means it never does.
  std::function<bool(std::string_view topic, uint64_t replicas)> leads{};

  bool MayKeep(const TopicSettings& settings) const {
    return settings.replay == kind &&
           (kind == ReplayKind::kMemory || settings.replicas == replicas);
  }
};

// Does not add to Listing::committed, which is read before any store is listed.
void AddToListing(const TopicStore& store, const StoreShare& share, const TopicRules& rules,
                  FilterView filter, const core::ReplayCatalog::Query& query,
                  core::ReplayCatalog::Listing& listing);

// Calls TopicStore::FollowPlacement after the settings have changed within `scope`.
void FollowPlacement(TopicStore& store, const TopicRules& rules, const TopicScope& scope);

}  // namespace belfry::store
