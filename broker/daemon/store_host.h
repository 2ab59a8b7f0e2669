// SPDX-License-Identifier: Apache-2.0
//
// The stores of replay topics as the configuration wants them, with all that belongs to them: the
// catalog, the log in memory and its threads, the log on disk once a topic asks for it, and the
// count of how often the store has just ended this node.
//
//     StoreHost ─▶ TopicCatalog ─▶ MemoryLog (mem-dispatch, mem-reader)
//                              └─▶ log on disk, opened by `open_disk` in node.data_dir/store
//
// Lifecycle: construct, Start before anybody publishes, Stop (or destroy) when nobody publishes or
// reads any more, while the reactors that commits are handed to still run. Threads: Start, Reload,
// LookAround and Stop on the main thread; the rest is Thread-safe between Start and Stop. Errors:
// Start fails with DATA_LOSS if what lies in node.data_dir is damaged or of a newer version, and if
// the disk does not let it open the store; the third time in short order it goes on without the
// store (crash_counter.h), and LookAround keeps trying to open it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "broker/core/message/memory_budget.h"
#include "broker/core/node/node.h"
#include "broker/core/replay/message_log.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/observability/logging.h"
#include "broker/store/backup/backup.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/entries/holder_watch.h"
#include "broker/store/log/memory_log.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"
#include "common/status.h"
#include "common/workers.h"

namespace belfry::daemon {

class StoreHost {
 public:
  // As DiskLog::Open.
  using OpenDisk = std::function<StatusOr<std::unique_ptr<store::TopicStore>>(
      store::DiskLogOptions, core::CommitListener&, const Clock&, observability::Log&)>;

  // A write to the disk that takes longer is told.
  static constexpr Duration kSlowWrite = std::chrono::seconds(5);

  static constexpr Duration kReopenEvery = std::chrono::seconds(5);

  // All that is given outlives it. The listener gets the commits of both logs, each on a thread of
  // its log's own.
  StoreHost(const config::Config& config, core::CommitListener& listener, const Clock& clock,
            observability::Log& log, core::Node& node, OpenDisk open_disk);
  ~StoreHost();

  // Whether the store in node.data_dir is a copy that no broker has opened yet.
  static bool IsCopy(const config::NodeConfig& node);

  Status Start();
  // The [[topics]] of the new configuration. Waits until they hold; an error leaves the old ones.
  Status Reload(const std::vector<config::TopicRule>& topics);
  // Topics with copies count, too; none: this node has no copies. Before anybody asks.
  using Copies = std::function<std::optional<store::StoreStats>()>;
  void CountCopies(Copies copies) { copies_ = std::move(copies); }
  // About once a second. `check_store` runs on the catalog's thread, unless the store is offline.
  void LookAround(const std::function<void(bool is_open)>& check_store = [](bool) {});
  // What an offline store turned out to have once it could be read: an error that ends a start.
  Status fatal_error() const;
  void Stop();

  store::TopicCatalog& catalog() { return *catalog_; }
  // Whether topics need the store on disk, and it is offline. Thread-safe.
  bool lacks_disk() const { return catalog_->offline() && catalog_->rules()->AnyDisk(); }
  // Of the values in all stores, those of groups included. Start and stop it with the listeners.
  store::HolderWatch& holders() { return holders_; }
  const store::HolderWatch& holders() const { return holders_; }
  // For a backup, whose thread is that of `backups`; null: there is none.
  StatusOr<store::TopicStore*> DiskToCopy() const;
  store::Executor backups() { return backups_->executor(); }
  // Waits for the one that is being made.
  void StopBackups() {
    backups_.reset();
    measurer_.Stop();
  }
  // All that was appended has been handed to the listener.
  bool idle() const;
  // All that this node keeps on disk.
  frontend::admin::StoreTotals Totals() const;
  // Thread-safe; `done` on another thread.
  void MeasureDisk(std::function<void(v1::NodeDiskUse)> done);
  store::StoreStats MemoryStats() const { return memory_->stats(); }
  // Of topics with one copy, and of the others.
  store::StoreStats DiskStats() const { return TotalsAlone().stats; }
  store::StoreStats CopiesStats() const { return copies_().value_or(store::StoreStats()); }
  // What is wrong with the store: none of it keeps clients away, whose live topics are served.
  std::vector<std::string> Reasons() const;

 private:
  StatusOr<store::TopicStore*> OpenStore(store::MayGoOn may_go_on);
  // Of a start that failed for its disk: whether it may end, to be tried again.
  bool MayEndStart(int64_t began_unix_seconds) const;
  int64_t UnixSeconds() const;
  // On the catalog's thread.
  void ReopenIfOffline();
  void WarnOfIdleLogs();
  // Without copies.
  frontend::admin::StoreTotals TotalsAlone() const;

  const config::NodeConfig node_;
  const config::StoreConfig store_;
  const std::vector<config::TopicRule> topics_;
  const bool in_cluster_;
  core::CommitListener& listener_;
  const Clock& clock_;
  observability::Log& log_;
  core::MemoryBudget& budget_;
  const OpenDisk open_disk_;

  store::HolderWatch holders_;
  const store::EmptyLogOptions empty_logs_;
  std::unique_ptr<store::MemoryLog> memory_;
  std::unique_ptr<store::Workers> memory_dispatcher_;
  std::unique_ptr<store::Workers> memory_readers_;
  std::unique_ptr<store::Workers> backups_;
  OnDemandWorker measurer_{"disk-use"};
  // Made on the catalog's thread or at the start, used by all through the catalog.
  std::unique_ptr<store::TopicStore> disk_;
  std::unique_ptr<store::TopicCatalog> catalog_;
  Copies copies_ = [] { return std::nullopt; };
  // Whether node.data_dir had neither a store nor replicas at the start, or lacked a store that was
  // needed later.
  std::atomic<bool> is_new_{false};
  std::atomic<bool> is_checking_{false};
  // Never for a store that has crashed the broker. Used by Start, then on the catalog's thread.
  Instant reopen_at_{};
  std::string reopen_problem_;
  mutable Mutex mutex_;
  Status fatal_error_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::daemon
