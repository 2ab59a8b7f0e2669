// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/unserved_logs.h"

#include <chrono>
#include <utility>

#include "broker/frontend/admin/topic_status.h"
#include "common/ranking.h"

namespace belfry::frontend::admin {
namespace {

// They travel in one answer to another node.
constexpr size_t kUnservedMax = 1000;
// A search looks at every log. Without a change of settings, only a new leadership adds logs.
constexpr Duration kSearchLasts = std::chrono::seconds(10);

}  // namespace

UnservedLogs::UnservedLogs(std::string node_id, const store::TopicCatalog& catalog, LedStores led,
                           const Clock& clock)
    : node_id_(std::move(node_id)), catalog_(catalog), led_(std::move(led)), clock_(clock) {}

std::vector<UnservedLogs::Store> UnservedLogs::Stores() const {
  std::vector<Store> stores = led_();
  if (const store::TopicStore* const own = catalog_.disk()) {
    stores.push_back({.logs = {std::shared_ptr<void>(), own}});
  }
  return stores;
}

std::optional<v1::UnservedLog> UnservedLogs::Find(std::string_view topic) const {
  if (catalog_.rules()->For(topic).settings.replay == ReplayKind::kDisk) return std::nullopt;
  for (const Store& store : Stores()) {
    const Ref<const core::ReplayTopic> log = store.logs->Find(topic);
    if (!log || log->moved_away()) continue;
    v1::UnservedLog found;
    FillLog(*log, *found.mutable_log());
    found.set_node_id(node_id_);
    found.set_replicas(store.replicas);
    return found;
  }
  return std::nullopt;
}

void UnservedLogs::List(std::function<void(peer::v1::UnservedLogs)> done) {
  if (const auto search = RecentSearch(); search != nullptr && search->topics.empty()) {
    return done({});
  }
  searcher_.Post([this, done = std::move(done)] {
    const auto search = RecentSearch();
    done(Describe(search != nullptr ? *search : *SearchAgain()));
  });
}

std::shared_ptr<const UnservedLogs::Search> UnservedLogs::RecentSearch() const {
  const uint64_t version = catalog_.version();
  const MutexLock lock(mutex_);
  const bool is_recent = search_ != nullptr && search_->catalog_version == version &&
                         clock_.Now() - search_->at < kSearchLasts;
  return is_recent ? search_ : nullptr;
}

std::shared_ptr<const UnservedLogs::Search> UnservedLogs::SearchAgain() {
  auto search =
      std::make_shared<Search>(Search{.catalog_version = catalog_.version(), .at = clock_.Now()});
  const auto rules = catalog_.rules();
  Ranking<std::pair<uint64_t, std::string>, std::greater<>> largest(kUnservedMax);
  for (const Store& store : Stores()) {
    store.logs->ForEach([&](const Ref<const core::ReplayTopic>& log, const auto& /*settings*/) {
      if (rules->For(log->name()).settings.replay == ReplayKind::kDisk) return;
      largest.Add({log->bytes() + log->value_bytes(), log->name()});
    });
  }
  for (auto& [bytes, topic] : largest.Take()) search->topics.push_back(std::move(topic));
  const MutexLock lock(mutex_);
  return search_ = std::move(search);
}

peer::v1::UnservedLogs UnservedLogs::Describe(const Search& search) const {
  peer::v1::UnservedLogs list;
  for (const std::string& topic : search.topics) {
    // The log may have been deleted since the search.
    std::optional<v1::UnservedLog> log = Find(topic);
    if (!log) continue;
    peer::v1::UnservedLogs::Log& listed = *list.add_logs();
    listed.set_topic(topic);
    *listed.mutable_log() = *std::move(log);
  }
  return list;
}

}  // namespace belfry::frontend::admin
