// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/memory_report.h"

#include <algorithm>
#include <chrono>

#include "broker/replicas/raft/raft_library.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/duration.h"

namespace belfry::daemon {
namespace {

constexpr size_t kEvictionsKept = 20;
constexpr Duration kEvictionsKeptFor = std::chrono::hours(1);

}  // namespace

void MemoryReport::OnEviction(const reactors::Eviction& eviction) {
  const MutexLock lock(mutex_);
  if (log_lines_.Take(clock_.Now())) {
    log_.Warn("client evicted", {{"client_id", eviction.client_id},
                                 {"principal", eviction.user},
                                 {"address", eviction.address},
                                 {"bytes", eviction.bytes},
                                 {"reason", ErrorCodeName(ErrorCode::kNodeMemory)},
                                 {"why", "the node is near limits.memory, and it held the most"}});
  }
  if (evictions_.size() == kEvictionsKept) evictions_.pop_front();
  evictions_.emplace_back(clock_.Now(), eviction);
}

v1::MemoryUse MemoryReport::Use() const {
  // The parts are measured at different times, and connections count shared messages in full.
  size_t left = budget_.used();
  const auto take = [&left](size_t bytes) {
    bytes = std::min(bytes, left);
    left -= bytes;
    return bytes;
  };
  v1::MemoryUse use;
  use.set_in_memory_topics(take(stores_.MemoryStats().held_bytes));
  const size_t charged = budget_.charged();
  use.set_messages(take(charged - std::min<size_t>(charged, use.in_memory_topics())));
  use.set_storage(
      take(stores_.DiskStats().buffer_bytes + store::RocksStore::MemtableBytesOfMany()));
  use.set_replication(take(replicas::RaftLibrary::MemoryBytes()));
  size_t connections = 0;
  for (const auto& reactor : reactors_) connections += reactor->connection_bytes();
  use.set_connections(take(connections));
  use.set_other(left);
  return use;
}

void MemoryReport::Fill(v1::NodeStatus& status) const {
  *status.mutable_memory_use() = Use();
  const Instant now = clock_.Now();
  const MutexLock lock(mutex_);
  for (const auto& [at, eviction] : evictions_) {
    if (now - at > kEvictionsKeptFor) continue;
    v1::Eviction& out = *status.add_recent_evictions();
    out.set_client_id(eviction.client_id);
    out.set_principal(eviction.user);
    out.set_address(eviction.address);
    out.set_bytes(eviction.bytes);
    out.set_age_ms(ToMilliseconds(now - at));
  }
}

void MemoryReport::AddMetrics(observability::MetricsPage& page) const {
  page.AddGauges(
      "belfry_core_memory_part_bytes",
      "The parts of belfry_core_memory_used_bytes: messages, in_memory_topics, "
      "connections, storage, replication and other.",
      [this] {
        const v1::MemoryUse use = Use();
        std::vector<observability::MetricSample> samples;
        for (int field = 0; field < use.GetDescriptor()->field_count(); ++field) {
          const auto* const part = use.GetDescriptor()->field(field);
          samples.push_back({{{"part", std::string(part->name())}},
                             static_cast<double>(use.GetReflection()->GetUInt64(use, part))});
        }
        return samples;
      });
}

}  // namespace belfry::daemon
