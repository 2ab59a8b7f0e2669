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
  page.AddCounter("belfry_store_syncs_total", "Synced writes to the logs of persistent topics.",
                  [disk] { return static_cast<double>(disk().synced_groups); });
  page.AddCounter("belfry_store_sync_seconds_total",
                  "Time spent syncing the logs of persistent topics to disk.",
                  [disk] { return ToSeconds(disk().sync_time); });
  page.AddGauge("belfry_store_queue_bytes",
                "Bytes of published messages waiting to be written to disk.",
                [disk] { return static_cast<double>(disk().queued_bytes); });
  page.AddGauge("belfry_store_buffer_bytes",
                "Memory used for persistent topics: write buffers, a cache and recent key-value "
                "entries. Its size is bounded.",
                [disk] { return static_cast<double>(disk().buffer_bytes); });
  page.AddGauge(
      "belfry_store_free_bytes",
      "Free space on the disk that holds node.data_dir; 0 until something is stored there.",
      [disk] { return static_cast<double>(disk().free_bytes); });
  page.AddGauge(
      "belfry_store_full",
      "1 if publishes to persistent topics are refused because the disk is full, otherwise 0.",
      [&host] { return host.Totals().state == State::kFull ? 1.0 : 0.0; });
  page.AddGauge("belfry_store_offline", "1 if the disk store is offline, otherwise 0.",
                [&host] { return host.Totals().state == State::kOffline ? 1.0 : 0.0; });
}

}  // namespace

void AddStoreMetrics(observability::MetricsPage& page, const StoreHost& host) {
  AllStores all(page, host);
  all.Counter("belfry_store_commits_total", "Batches of messages committed to the store.",
              &StoreStats::commits);
  all.Counter("belfry_store_messages_total", "Messages written to the store.",
              &StoreStats::records);
  all.Counter("belfry_store_bytes_total", "Bytes written to the store.", &StoreStats::bytes);
  all.Counter("belfry_store_duplicates_total",
              "Retried messages that were deduplicated because they were already stored.",
              &StoreStats::duplicates);
  all.Counter("belfry_store_idempotency_keys_total", "Idempotency keys written to the store.",
              &StoreStats::idempotency_keys);
  all.Counter("belfry_store_idempotency_keys_expired_total",
              "Idempotency keys deleted from the store after their hour.",
              &StoreStats::expired_idempotency_keys);
  all.Counter("belfry_store_refused_full_total",
              "Messages refused with STORE_FULL because the store had no space.",
              &StoreStats::refused_full);
  all.Counter("belfry_store_refused_busy_total",
              "Messages refused with STORE_BUSY because the store's write queue was full.",
              &StoreStats::refused_busy);
  all.Counter("belfry_store_reads_total", "Reads of message history from the store.",
              &StoreStats::reads);
  all.Counter("belfry_store_read_bytes_total", "Bytes of message history read from the store.",
              &StoreStats::read_bytes);
  all.Counter("belfry_store_damaged_reads_total",
              "Reads that found corrupt data. Corrupt data is never delivered.",
              &StoreStats::damaged_reads);
  all.Counter("belfry_store_trimmed_total", "Messages deleted by retention limits.",
              &StoreStats::trimmed_records);
  all.Gauge("belfry_store_topics", "Replay topics that have a log in the store.",
            &StoreStats::topics);
  all.Gauge("belfry_store_values", "Key-value entries across all topics in the store.",
            &StoreStats::values);
  const store::HolderWatch& holders = host.holders();
  page.AddGauge("belfry_holders",
                "Client processes that hold ephemeral keys (presence members or leases) in topics "
                "that this node leads.",
                [&holders] { return static_cast<double>(holders.holders()); });
  page.AddCounter("belfry_holders_gone_total",
                  "Client processes whose ephemeral keys were removed because leave_after expired.",
                  [&holders] { return static_cast<double>(holders.gone_total()); });
  AddDiskMetrics(page, host);
}

}  // namespace belfry::daemon
