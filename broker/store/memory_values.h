// SPDX-License-Identifier: Apache-2.0
//
// The values of one topic's keys in memory. What the messages take is charged to the budget that
// they were made with.
//
// Threads: Confined to its log.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/record.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/latest_values.h"
#include "common/topic/topic.h"

namespace belfry::store {

class MemoryValues {
 public:
  using Value = LatestValues::Value;

  uint64_t count() const { return entries_.size(); }
  std::optional<Value> Find(std::string_view key) const;
  // Null: no value has this offset.
  Ref<const core::Record> MessageAt(core::Offset offset) const;
  void Set(const Value& value, Ref<const core::Record> message);
  void Remove(std::string_view key);

  // For a request with `values`.
  core::ReadAnswer Read(const core::ReadRequest& request, int64_t now_us,
                        core::MemoryBudget* budget) const;

  // When the first value expires; and the messages of those that have.
  int64_t due_us() const {
    return due_.empty() ? std::numeric_limits<int64_t>::max() : due_.begin()->first;
  }
  std::vector<std::pair<core::Offset, Ref<const core::Record>>> Expired(int64_t now_us) const;

 private:
  // The key is stored only in the message, which `messages_` owns.
  struct Entry {
    const core::Record* message = nullptr;
    Value value{};
  };
  // The hash and the equality of entries and keys.
  struct ByKey {
    using is_transparent = void;
    static std::string_view KeyOf(std::string_view key) { return key; }
    static std::string_view KeyOf(const Entry& entry) { return entry.message->key(); }
    size_t operator()(const auto& one) const { return TopicHash(KeyOf(one)); }
    bool operator()(const auto& one, const auto& other) const { return KeyOf(one) == KeyOf(other); }
  };

  // The entries of the requested keys and offsets, in the order of their offsets.
  std::vector<Entry> EntriesOf(const core::ReadRequest& request) const;

  absl::btree_map<core::Offset, Ref<const core::Record>> messages_;
  absl::flat_hash_set<Entry, ByKey, ByKey> entries_;
  absl::btree_set<std::pair<int64_t, core::Offset>> due_;
};

}  // namespace belfry::store
