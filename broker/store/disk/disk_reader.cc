// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/disk_reader.h"

#include <algorithm>
#include <utility>

#include "broker/store/log/chunk.h"
#include "broker/store/log/landmark.h"

namespace belfry::store {

using core::Landmark;
using core::Offset;
using core::ReadAnswer;

namespace {

// For those who read history; at the head the batches are in memory, and a large read would be
// for nothing.
constexpr size_t kReadahead = 256 << 10;
constexpr Offset kShortRead = 64;

}  // namespace

DiskReader::DiskReader(RocksStore& store, DiskTopics& topics, DiskCounters& counters,
                       core::MemoryBudget* budget, const Clock& clock, observability::Log& log)
    : store_(store), topics_(topics), counters_(counters), budget_(budget), damaged_(log, clock) {}

void DiskReader::Damaged(const DiskTopic& topic, Offset offset, const std::string& why) {
  if (topic.handle->dead() || topic.handle->floor() > offset) return;
  DiskCounters::Add(counters_.damaged_reads);
  damaged_.Warn(
      "a part of a topic's log is corrupt and is not delivered; restore the store from a backup, "
      "or delete the topic to start over",
      {{"topic", topic.handle->name()}, {"offset", offset}, {"error", why}});
}

ReadAnswer DiskReader::Read(const core::ReadRequest& request) {
  DiskCounters::Add(counters_.reads);
  const Ref<DiskTopic> topic = topics_.FindId(request.topic->id());
  ReadAnswer answer;
  while (true) {
    answer.floor = request.topic->floor();
    answer.head = request.topic->head();
    const Offset from = std::max(request.from, answer.floor);
    const Offset to = std::min(request.to, answer.head);
    if (!topic || from >= to) return answer;
    TopicScan scan(store_, *topic, to - from > kShortRead ? kReadahead : 0);
    const auto next = [&](Offset offset) {
      return offset == from ? scan.Find(offset) : scan.Next(offset);
    };
    if (ReadChunk(from, to, request, next, &answer)) return answer;
    // Trimmed or deleted meanwhile: that is no damage.
    if (request.topic->dead()) return answer;
    if (request.topic->floor() > from) continue;
    ReadPastDamage(*topic, from, to, request, scan.problem(), &answer);
    return answer;
  }
}

void DiskReader::ReadPastDamage(const DiskTopic& topic, Offset from, Offset to,
                                const core::ReadRequest& request, const std::string& problem,
                                ReadAnswer* answer) {
  DamagedScan scan(store_, topic);
  const Offset whole = scan.FirstWhole(from, request.skip_damaged ? to : from + 1);
  if (whole != from) {
    Damaged(topic, from, problem);
    if (!request.skip_damaged) {
      answer->error = ErrorCode::kStoreDamaged;
      return;
    }
    answer->damaged_to = whole;
  }
  const auto next = [&](Offset offset) { return scan.Find(offset); };
  if (whole >= to || ReadChunk(whole, to, request, next, answer)) return;
  Damaged(topic, whole, problem);
  answer->error = ErrorCode::kStoreDamaged;
}

bool DiskReader::ReadChunk(Offset from, Offset to, const core::ReadRequest& request,
                           const BatchAt& batch_at, ReadAnswer* answer) {
  ChunkBuilder chunk(request.topic, request.bytes_max, budget_);
  for (Offset next = from; next < to; next = chunk.end()) {
    const std::optional<StoredBatch> batch = batch_at(next);
    if (!batch || (next != from && batch->head.base != next)) {
      // What was read up to here is good; the damage shows when it is asked for.
      if (next != from) break;
      return false;
    }
    const bool more = chunk.Add(batch->head.base, batch->head.count, batch->records, from, to);
    if (chunk.malformed()) return false;
    if (!more) break;
  }
  answer->chunk = chunk.Finish();
  DiskCounters::Add(counters_.read_bytes, answer->chunk->bytes().size());
  return true;
}

std::optional<BatchHead> DiskReader::HeadAt(const DiskTopic& topic, Offset offset) {
  TopicScan scan(store_, topic, 0);
  if (const std::optional<StoredBatch> batch = scan.Find(offset)) return batch->head;
  if (topic.handle->dead() || topic.handle->floor() > offset) return std::nullopt;
  DamagedScan files(store_, topic);
  if (const std::optional<StoredBatch> batch = files.Find(offset)) return batch->head;
  Damaged(topic, offset, scan.problem());
  return std::nullopt;
}

std::optional<Offset> DiskReader::FirstBatch(const DiskTopic& topic, Offset from, Offset head,
                                             const Reached& reached, bool past_damage) {
  // All batches that end at `low` or before are not there yet; the one that ends behind `high` and
  // all that follow are.
  Offset low = from;
  Offset high = head;
  while (low < high) {
    const Offset middle = low + (high - low) / 2;
    std::optional<BatchHead> batch = HeadAt(topic, middle);
    if (!batch && !past_damage) return std::nullopt;
    if (!batch) {
      const Offset behind = DamagedScan(store_, topic).FirstWhole(middle, high);
      if (behind < high) batch = HeadAt(topic, behind);
      if (!batch || reached(*batch)) {
        high = middle;
        continue;
      }
    }
    if (reached(*batch)) {
      high = std::max(batch->base, from);
      if (batch->base <= from) return batch->base;
    } else {
      low = batch->end();
    }
  }
  return std::min(low, head);
}

std::pair<ErrorCode, Offset> DiskReader::Locate(const core::ReplayTopic& handle,
                                                const Landmark& landmark) {
  const Ref<DiskTopic> topic = topics_.FindId(handle.id());
  const Offset floor = handle.floor();
  const Offset head = handle.head();
  if (!topic || handle.dead() || floor >= head) return {ErrorCode::kNone, head};
  const bool by_time = landmark.kind == Landmark::Kind::kTime;
  // Before and after the log moved, commits have the sequences of different stores.
  const bool by_old_commit = landmark.kind == Landmark::Kind::kCommitBefore;
  const Offset moved = handle.moved().end;
  const auto reached = [&](const BatchHead& batch) {
    if (by_time) return static_cast<uint64_t>(batch.time_unix_us) >= landmark.value;
    if ((batch.base < moved) != by_old_commit) return by_old_commit;
    return batch.commit > landmark.value;
  };
  const Offset base = FirstBatch(*topic, floor, head, reached, /*past_damage=*/true).value_or(head);
  const Offset found = by_time ? RefineTime(*topic, base, floor, head, landmark.value) : base;
  return {ErrorCode::kNone, std::max(found, floor)};
}

Offset DiskReader::RefineTime(const DiskTopic& topic, Offset base, Offset floor, Offset head,
                              uint64_t time) {
  if (base >= head) return base;
  TopicScan scan(store_, topic, 0);
  Offset next = base;
  for (size_t i = 0; i < kTimeBatches && next < head; ++i) {
    const std::optional<StoredBatch> batch = i == 0 ? scan.Find(next) : scan.Next(next);
    if (!batch) break;
    const auto offset = FirstPublishedAt(batch->records, batch->head.base, floor, time);
    if (offset) return *offset;
    next = batch->head.end();
  }
  return base;
}

}  // namespace belfry::store
