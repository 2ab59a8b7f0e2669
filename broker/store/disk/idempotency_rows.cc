// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/idempotency_rows.h"

#include <optional>

#include "broker/core/node/mutant.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {

using KeyState = IdempotencyEntry::State;

std::vector<IdempotencyEntries> IdempotencyRows::Load(uint64_t topic,
                                                      std::span<const core::IdempotencyKey> keys,
                                                      int64_t now_us) {
  loaded_.clear();
  loaded_at_us_ = now_us;
  std::vector<IdempotencyEntry*> unread;
  std::vector<rocksdb::Slice> row_keys;
  const auto entry_of = [&](const core::IdempotencyKey::Name& name) {
    const auto [entry, is_new] = entries_.try_emplace(IdempotencyRowKey(topic, name));
    loaded_.push_back(&*entry);
    if (is_new) {
      unread.push_back(&entry->second);
      row_keys.emplace_back(entry->first);
    }
    return &entry->second;
  };
  std::vector<IdempotencyEntries> all;
  all.reserve(keys.size());
  for (const core::IdempotencyKey& key : keys) {
    all.push_back({entry_of(key.name), key.alias ? entry_of(*key.alias) : nullptr});
  }
  std::vector<rocksdb::PinnableSlice> values(unread.size());
  std::vector<rocksdb::Status> statuses(unread.size());
  store_.db().MultiGet(CheckedReads(), store_.producers(), unread.size(), row_keys.data(),
                       values.data(), statuses.data());
  for (size_t i = 0; i < unread.size(); ++i) {
    if (statuses[i].IsNotFound()) continue;
    const std::optional<IdempotencyRow> row =
        statuses[i].ok() ? DecodeIdempotency(ViewOf(row_keys[i]), ViewOf(values[i])) : std::nullopt;
    if (!row) {
      unread[i]->state = KeyState::kDamaged;
    } else if (row->time_unix_us >= now_us - kIdempotencyWindow.count()) {
      *unread[i] = {.state = KeyState::kWritten, .first = row->first};
    }
  }
  return all;
}

size_t IdempotencyRows::Write(rocksdb::WriteBatch& batch) {
  size_t written = 0;
  for (Entries::value_type* const loaded : loaded_) {
    auto& [key, entry] = *loaded;
    if (entry.state != KeyState::kUnwritten) continue;
    entry.state = KeyState::kWritten;
    ++written;
    if (core::Mutated(core::Mutant::kIdempotencyKeyNotStored)) continue;
    batch.Put(store_.producers(), key,
              EncodeIdempotency(key, {loaded_at_us_ - entry.age_us, entry.first}));
  }
  return written;
}

}  // namespace belfry::store
