// SPDX-License-Identifier: Apache-2.0
//
// Checks that a replay topic's records reach live subscribers in offset order. They do not if a
// former leader's link was interrupted: the next leader's records then arrive before the former
// leader's, or before the gap that stands for those.
//
// A record is late if a higher offset of its log has been delivered. A new leader of an in-memory
// topic begins another log, so there a record is late if it was published before that log's first.
//
// Threads: Confined to its reactor.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/core/message/record.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/core/routing/record_order.h"

namespace belfry::core {

class LateRecords final : public RecordOrder {
 public:
  // The minimum number of most recently delivered topics that are remembered.
  static constexpr size_t kTopicsMin = 50'000;

  // `catalog` is Node::replay, which may be set later.
  explicit LateRecords(ReplayCatalog* const& catalog) : catalog_(catalog) {}

  Verdict Check(const Record& record, uint64_t interest_version, Cut cut) override;
  void OnReported(std::string_view topic, uint64_t count) override;

 private:
  struct Delivered {
    Position next{};
    // The time of the first record seen from this log.
    int64_t first_unix_us = 0;
    // Subscriptions up to this version have had the last record, and expect the next offset.
    uint64_t interest_version = 0;
    // Subscriptions up to this version have had a gap for the offsets that were skipped.
    uint64_t told_through = 0;
    // The sum of OnReported since the last record.
    uint64_t reported = 0;
    // The cut stamp of the last record.
    Cut cut = 0;
  };
  // Keyed by topic hash.
  using Topics = absl::flat_hash_map<uint64_t, Delivered>;

  ReplayCatalog* const& catalog_;
  Topics recent_;
  Topics older_;
};

}  // namespace belfry::core
