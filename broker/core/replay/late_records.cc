// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/late_records.h"

#include <utility>

#include "common/topic/topic.h"

namespace belfry::core {
namespace {

bool IsLedInMemory(const Record& record, const ReplayCatalog& catalog) {
  const ReplayCatalog::Entry entry = catalog.Find(record.topic());
  return entry.in_memory && entry.replicas != 1;
}

}  // namespace

LateRecords::Verdict LateRecords::Check(const Record& record, uint64_t interest_version, Cut cut) {
  if (catalog_ == nullptr || !catalog_->shared()) return {};
  if (recent_.size() == kTopicsMin) older_ = std::exchange(recent_, {});
  const uint64_t hash = TopicHash(record.topic());
  const auto [found, is_new] = recent_.try_emplace(hash);
  Delivered& delivered = found->second;
  if (const auto known = is_new ? older_.find(hash) : older_.end(); known != older_.end()) {
    delivered = known->second;
  }
  const Position& at = record.position();
  const Cut earlier_cut = delivered.cut;
  Verdict verdict;
  if (at.epoch == delivered.next.epoch) {
    if (at.offset < delivered.next.offset) {
      return {
          .is_late = true, .lost = 1, .after = delivered.told_through, .through = interest_version};
    }
    if (const uint64_t skipped = at.offset - delivered.next.offset; skipped > delivered.reported) {
      delivered.told_through = delivered.interest_version;
      verdict = {.lost = skipped - delivered.reported, .through = delivered.told_through};
    }
  } else if (record.time_unix_us() < delivered.first_unix_us && IsLedInMemory(record, *catalog_)) {
    return {.is_late = true, .lost = 1, .through = interest_version};
  } else {
    delivered = {.first_unix_us = record.time_unix_us()};
  }
  delivered.next = {at.epoch, at.offset + 1};
  delivered.interest_version = interest_version;
  delivered.reported = 0;
  delivered.cut = cut;
  verdict.earlier_cut = earlier_cut;
  return verdict;
}

void LateRecords::OnReported(std::string_view topic, uint64_t count) {
  for (Topics* const topics : {&recent_, &older_}) {
    const auto found = topics->find(TopicHash(topic));
    if (found != topics->end()) found->second.reported += count;
  }
}

}  // namespace belfry::core
