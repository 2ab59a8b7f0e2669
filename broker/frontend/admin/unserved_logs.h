// SPDX-License-Identifier: Apache-2.0
//
// Finds the logs that a node keeps on disk without serving them, because their topics' settings no
// longer have replay = "disk". No listing of the catalog has them, but they take up space.
//
// Threads: Thread-safe. Ownership: the catalog outlives the object; call Stop before the stores
// close.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"

namespace belfry::frontend::admin {

class UnservedLogs {
 public:
  struct Store {
    std::shared_ptr<const store::TopicStore> logs;
    uint32_t replicas = 1;
  };
  // Returns the stores of the shards that this node leads.
  using LedStores = std::function<std::vector<Store>()>;

  UnservedLogs(std::string node_id, const store::TopicCatalog& catalog, LedStores led,
               const Clock& clock);

  std::optional<v1::UnservedLog> Find(std::string_view topic) const;
  // `done` runs within the call, or on another thread.
  void List(std::function<void(peer::v1::UnservedLogs)> done);
  void Stop() { searcher_.Stop(); }

 private:
  // The result of a search through all logs.
  struct Search {
    // The largest first.
    std::vector<std::string> topics{};
    uint64_t catalog_version = 0;
    Instant at{};
  };

  std::vector<Store> Stores() const;
  // Returns null if the last search is outdated.
  std::shared_ptr<const Search> RecentSearch() const;
  std::shared_ptr<const Search> SearchAgain();
  peer::v1::UnservedLogs Describe(const Search& search) const;

  const std::string node_id_;
  const store::TopicCatalog& catalog_;
  const LedStores led_;
  const Clock& clock_;
  mutable Mutex mutex_;
  std::shared_ptr<const Search> search_ BELFRY_GUARDED_BY(mutex_);
  OnDemandWorker searcher_{"unserved-logs"};
};

}  // namespace belfry::frontend::admin
