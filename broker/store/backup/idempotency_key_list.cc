// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/idempotency_key_list.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/store/disk/store_opening.h"
#include "broker/store/log/memory_log.h"
#include "broker/store/rocks/store_format.h"
#include "common/wire/restored_key.h"

namespace belfry::store {
namespace {

// `now_us` is by the store's retention clock.
void ListKeysOf(RocksStore& store, const DiskTopic& topic, int64_t now_us, std::ostream& list) {
  const auto [prefix, end] = IdempotencyRowKeys(topic.id());
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.producers()));
  for (at->Seek(prefix); at->Valid(); at->Next()) {
    const std::string_view key = ViewOf(at->key());
    const std::optional<IdempotencyRow> row = DecodeIdempotency(key, ViewOf(at->value()));
    if (!row || now_us - row->time_unix_us > kIdempotencyWindow.count()) continue;
    wire::RestoredKey restored = {
        .content = row->first.content,
        .sum = row->first.sum.value_or(0),
        .age_ms = static_cast<uint32_t>(std::max<int64_t>(now_us - row->time_unix_us, 0) / 1000),
        .has_sum = row->first.sum.has_value(),
        .is_chosen = row->first.is_chosen};
    key.copy(restored.name.data(), restored.name.size(), prefix.size());
    list << topic.handle->name() << '\n' << row->first.offset << '\n' << restored.Encode();
  }
}

}  // namespace

Status ListIdempotencyKeys(const std::string& directory, FilterView filter, const Clock& clock,
                           observability::Log& log, std::ostream& list) {
  const auto rocks = RocksStore::Open(directory + "/db", log);
  if (!rocks.ok()) return rocks.status();
  // The handles need a log to refer to.
  core::NoCommitListener listener;
  const auto discard = [](const auto& /*work*/) {};
  MemoryLog unused(listener, clock, {.dispatcher = discard, .readers = discard});
  DiskTopics topics;
  const auto opened = ReadStore(*rocks->store, directory, unused, topics);
  if (!opened.ok()) return opened.status();
  const int64_t wall_us = clock.WallUnixMicros();
  const int64_t now_us = opened->times.clock ? opened->times.clock->now_us : wall_us;
  for (const DiskTopics::Entry& entry : topics.Matching(filter)) {
    if (wall_us - entry.topic->end.time_unix_us > kIdempotencyWindow.count()) continue;
    ListKeysOf(*rocks->store, *entry.topic, now_us, list);
  }
  return list.flush() ? Status() : Internal("cannot write the list of idempotency keys");
}

}  // namespace belfry::store
