// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/store_metrics.h"

#include <cstdint>
#include <string_view>

#include "common/duration.h"

namespace belfry::daemon {
namespace {

using store::StoreStats;
using State = frontend::admin::StoreTotals::State;

// Of all stores, told apart by a label. "copies": of topics with several, where this node leads.
class AllStores {
 public:
  AllStores(observability::MetricsPage& page, const StoreHost& host) : page_(page), host_(host) {}

  void Counter(std::string_view name, std::string_view help, uint64_t StoreStats::*which) {
    page_.AddCounter(name, help, Read(&StoreHost::MemoryStats, which), {{"store", "memory"}});
    page_.AddCounter(name, help, Read(&StoreHost::DiskStats, which), {{"store", "disk"}});
    page_.AddCounter(name, help, Read(&StoreHost::CopiesStats, which), {{"store", "copies"}});
  }
  void Gauge(std::string_view name, std::string_view help, uint64_t StoreStats::*which) {
    page_.AddGauge(name, help, Read(&StoreHost::MemoryStats, which), {{"store", "memory"}});
    page_.AddGauge(name, help, Read(&StoreHost::DiskStats, which), {{"store", "disk"}});
    page_.AddGauge(name, help, Read(&StoreHost::CopiesStats, which), {{"store", "copies"}});
  }

 private:
  observability::MetricReader Read(StoreStats (StoreHost::*stats)() const,
                                   uint64_t StoreStats::*which) const {
    return [&host = host_, stats, which] { return static_cast<double>((host.*stats)().*which); };
  }

  observability::MetricsPage& page_;
  const StoreHost& host_;
};

void AddDiskMetrics(observability::MetricsPage& page, const StoreHost& host) {
  const auto disk = [&host] { return host.Totals().stats; };
  page.AddCounter("belfry_store_syncs_total", "Synced writes to the logs on disk.",
                  [disk] { return static_cast<double>(disk().synced_groups); });
  page.AddCounter("belfry_store_sync_seconds_total", "Time spent syncing the log.",
                  [disk] { return ToSeconds(disk().sync_time); });
  page.AddGauge("belfry_store_queue_bytes", "Bytes published and waiting for the disk.",
                [disk] { return static_cast<double>(disk().queued_bytes); });
  page.AddGauge("belfry_store_buffer_bytes",
                "Memory for logs on disk: write buffers, a cache and recent values; bounded.",
                [disk] { return static_cast<double>(disk().buffer_bytes); });
  page.AddGauge("belfry_store_free_bytes",
                "Free disk space at node.data_dir; 0 while nothing is stored there.",
                [disk] { return static_cast<double>(disk().free_bytes); });
  page.AddGauge("belfry_store_full",
                "1 while publishes to topics on disk are refused because the disk is full.",
                [&host] { return host.Totals().state == State::kFull ? 1.0 : 0.0; });
  page.AddGauge("belfry_store_offline", "1 while the store on disk cannot be used.",
                [&host] { return host.Totals().state == State::kOffline ? 1.0 : 0.0; });
}

}  // namespace

void AddStoreMetrics(observability::MetricsPage& page, const StoreHost& host) {
  AllStores all(page, host);
  all.Counter("belfry_store_commits_total", "Batches stored.", &StoreStats::commits);
  all.Counter("belfry_store_messages_total", "Messages stored.", &StoreStats::records);
  all.Counter("belfry_store_bytes_total", "Bytes stored.", &StoreStats::bytes);
  all.Counter("belfry_store_duplicates_total", "Repeated messages that were already stored.",
              &StoreStats::duplicates);
  all.Counter("belfry_store_refused_full_total", "Messages refused with STORE_FULL.",
              &StoreStats::refused_full);
  all.Counter("belfry_store_refused_busy_total", "Messages refused with STORE_BUSY.",
              &StoreStats::refused_busy);
  all.Counter("belfry_store_reads_total", "Reads of history.", &StoreStats::reads);
  all.Counter("belfry_store_read_bytes_total", "Bytes read from history.", &StoreStats::read_bytes);
  all.Counter("belfry_store_damaged_reads_total",
              "Reads that found corrupt data, which was not delivered.",
              &StoreStats::damaged_reads);
  all.Counter("belfry_store_trimmed_total", "Messages removed by retention.",
              &StoreStats::trimmed_records);
  all.Gauge("belfry_store_topics", "Topics that have a log.", &StoreStats::topics);
  all.Gauge("belfry_store_values", "Keys of topics that have a value.", &StoreStats::values);
  const store::HolderWatch& holders = host.holders();
  page.AddGauge("belfry_holders",
                "Client processes with members or leases in topics that this node leads.",
                [&holders] { return static_cast<double>(holders.holders()); });
  page.AddCounter("belfry_holders_gone_total",
                  "Client processes whose members and leases were removed after leave_after.",
                  [&holders] { return static_cast<double>(holders.gone_total()); });
  AddDiskMetrics(page, host);
}

}  // namespace belfry::daemon
