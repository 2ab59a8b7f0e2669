// SPDX-License-Identifier: Apache-2.0
//
// Tells operators what the node's memory is used for, and which clients it has evicted.
//
// Threads: Thread-safe. Ownership: the constructor's arguments outlive it.
#pragma once

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/daemon/store_host.h"
#include "broker/observability/logging.h"
#include "broker/observability/metrics.h"
#include "broker/reactors/evictor.h"
#include "common/mutex.h"
#include "net/reactor/token_bucket.h"

namespace belfry::daemon {

class MemoryReport {
 public:
  using Reactors = std::vector<std::unique_ptr<reactors::BrokerReactor>>;

  MemoryReport(const core::MemoryBudget& budget, const Reactors& reactors, const StoreHost& stores,
               observability::Log& log, const Clock& clock)
      : budget_(budget), reactors_(reactors), stores_(stores), clock_(clock), log_(log) {}

  void OnEviction(const reactors::Eviction& eviction);
  // Sets `memory_use` and `recent_evictions`.
  void Fill(v1::NodeStatus& status) const;
  void AddMetrics(observability::MetricsPage& page) const;

 private:
  v1::MemoryUse Use() const;

  const core::MemoryBudget& budget_;
  const Reactors& reactors_;
  const StoreHost& stores_;
  const Clock& clock_;
  observability::Log& log_;
  mutable Mutex mutex_;
  reactor::TokenBucket log_lines_ BELFRY_GUARDED_BY(mutex_){/*per_second=*/1, /*burst=*/200};
  // The latest last.
  std::deque<std::pair<Instant, reactors::Eviction>> evictions_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::daemon
