// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/disk_keeper.h"


#include <algorithm>
#include <future>
#include <limits>
#include <memory>
#include <utility>

#include "broker/store/rocks/row_eraser.h"

namespace belfry::store {

using core::Offset;

namespace {

// So much is removed from the disk at once: less would leave behind a marker for every few
// messages. Of a small topic a quarter.
constexpr uint64_t kPurgeBytesMax = 1 << 20;
constexpr uint64_t kPurgeBytesMin = 16 << 10;

// `unread`: what is meant if the batch cannot be read.
core::Removed::Stored StoredIn(const std::optional<BatchHead>& batch,
                               const core::Removed::Stored& unread) {
  if (!batch) return unread;
  return {batch->commit, static_cast<uint64_t>(batch->time_unix_us)};
}

int64_t Micros(Duration duration) {
  return std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
}

}  // namespace

DiskKeeper::DiskKeeper(RocksStore& store, DiskTopics& topics, ChangedTopics& changed,
                       RecentValues& recent, DiskReader& reader, DiskWriter& writer,
                       SpaceWatch& space, DiskCounters& counters, StorageTimes& times,
                       const Clock& clock, KeeperThread& thread, EmptyLogOptions empty_logs,
                       Forget forget)
    : store_(store),
      topics_(topics),
      changed_topics_(changed),
      recent_(recent),
      reader_(reader),
      writer_(writer),
      space_(space),
      counters_(counters),
      times_(times),
      clock_(clock),
      sweep_(store),
      passed_(wait_clock_.Now()),
      empty_(empty_logs),
      forget_(std::move(forget)),
      thread_(thread) {
  thread_.Add(*this);
}

DiskKeeper::~DiskKeeper() { Stop(); }

void DiskKeeper::Stop() {
  thread_.Remove(*this);
  bool is_asked = false;
  {
    MutexLock lock(mutex_);
    is_asked = !asked_.empty();
  }
  if (is_asked) Turn();
}

void DiskKeeper::Trim(TopicStore::Done done) {
  {
    MutexLock lock(mutex_);
    asked_.push_back(std::move(done));
  }
  thread_.Wake();
}

void DiskKeeper::Reclaim(Ref<DiskTopic> topic) {
  MutexLock lock(mutex_);
  deleted_.push_back(std::move(topic));
}

void DiskKeeper::Turn() {
  std::vector<TopicStore::Done> asked;
  {
    MutexLock lock(mutex_);
    asked.swap(asked_);
  }
  space_.Look();
  const bool is_due =
      merged_ || expiry_is_behind_ || retention_is_behind_ || wait_clock_.Now() - passed_ >= kPass;
  if (asked.empty() && !is_due) return;
  Pass();
  passed_ = wait_clock_.Now();
  for (const TopicStore::Done& done : asked) {
    if (done) done();
  }
}

void DiskKeeper::Pass() {
  const int64_t now_us = times_.NowMicros();
  if (now_us - clock_kept_us_ >= Micros(kKeepClock)) {
    clock_kept_us_ = now_us;
    writer_.Change([this](rocksdb::WriteBatch& batch) { PutTimes(store_, batch, times_); },
                   /*sync=*/false, {});
  }
  TrimDueTopics(now_us);
  RemoveExpired();
  if (auto logs = empty_.Step(clock_.SinceBoot()); !logs.empty()) forget_(std::move(logs));
  std::vector<std::string> idle = sweep_.Step(now_us, counters_.idempotency_keys);
  if (!idle.empty()) {
    writer_.Review([this, now_us, idle = std::move(idle)](rocksdb::WriteBatch& batch) {
      DiskCounters::Add(counters_.expired_idempotency_keys,
                        store::Forget(store_, batch, idle, now_us));
    });
  }
  std::vector<Ref<DiskTopic>> deleted;
  {
    MutexLock lock(mutex_);
    deleted.swap(deleted_);
  }
  std::vector<std::pair<std::string, std::string>> ranges;
  for (const Ref<DiskTopic>& topic : deleted) {
    due_.Remove(topic);
    ranges.emplace_back(BatchKey(topic->id(), 0), BatchKey(topic->id() + 1, 0));
  }
  GiveBack(ranges);
}

void DiskKeeper::TrimDueTopics(int64_t now_us) {
  // Now, not at once: what is due for longer comes first, however many change all the time.
  for (const Ref<DiskTopic>& topic : changed_topics_.Take()) due_.Wait(topic, now_us);
  std::vector<Ref<DiskTopic>> again;
  size_t looks = 0;
  do {
    const std::vector<Trimmed> trimmed = TrimTopics(now_us, looks);
    if (trimmed.empty()) break;
    Write(trimmed);
    for (const Trimmed& one : trimmed) again.push_back(one.topic);
  } while (!writer_.stepped_down());
  retention_is_behind_ = looks == kLooksPerPass;
  // One pass may not have been enough for them.
  for (const Ref<DiskTopic>& topic : again) {
    if (topic->handle->floor() < topic->handle->head()) due_.Wait(topic, now_us);
  }
}

void DiskKeeper::RemoveExpired() {
  size_t batches = 0;
  while (batches < kRemovalBatchesPerPass && RemoveExpiredBatch()) ++batches;
  expiry_is_behind_ = batches == kRemovalBatchesPerPass;
}

bool DiskKeeper::RemoveExpiredBatch() {
  const int64_t now_us = clock_.WallUnixMicros();
  const std::optional<int64_t> earliest_us = changed_topics_.TakeExpired(now_us);
  if (!earliest_us) return false;
  expired_until_us_ = std::min(expired_until_us_, *earliest_us);
  const DueValues due = FindDue(store_, recent_, expired_until_us_, now_us, kRemovalsPerBatch);
  expired_until_us_ = std::min(now_us, due.next_us);
  // What the log refuses now is tried again.
  changed_topics_.Expire(due.next_us);
  std::map<uint64_t, core::Append> removals;
  std::vector<std::string> stale;
  for (const DueValue& value : due.values) {
    std::string row;
    const Ref<DiskTopic> topic = topics_.FindId(value.topic);
    const bool is_recent = value.row.empty();
    const bool has_value = is_recent || store_.db()
                                            .Get(rocksdb::ReadOptions(), store_.state(),
                                                 ValueKey(value.topic, value.offset), &row)
                                            .ok();
    if (!has_value || !value.is_removable) {
      stale.push_back(value.row);
      continue;
    }
    // A log that is still arriving gets its removals when it is whole.
    if (!topic) continue;
    core::Append& append = removals[value.topic];
    append.topic = topic->handle;
    append.removes_values = true;
    append.records.push_back(
        RemovalOf(*topic->handle, value.key, value.offset, {.time_unix_us = now_us}));
  }
  std::vector<std::pair<Ref<const core::ReplayTopic>, Offset>> heads;
  for (auto& [topic, append] : removals) {
    heads.emplace_back(append.topic, append.topic->head());
    append.sequences = {{.first = 1, .count = static_cast<uint32_t>(append.records.size())}};
    writer_.Append(std::move(append));
  }
  const bool is_full = due.values.size() >= kRemovalsPerBatch;
  const bool has_stale = !stale.empty();
  if (!is_full && !has_stale) return false;
  const auto written = std::make_shared<std::promise<void>>();
  writer_.Change(
      [this, stale = std::move(stale)](rocksdb::WriteBatch& batch) {
        for (const std::string& row : stale) batch.Delete(store_.state(), row);
      },
      /*sync=*/false, [written] { written->set_value(); });
  if (!is_full) return false;
  written->get_future().wait();
  // Removals that were refused wait for the next pass.
  return !writer_.stepped_down() && (has_stale || std::ranges::any_of(heads, [](const auto& head) {
                                       return head.first->head() != head.second;
                                     }));
}

std::vector<DiskKeeper::Trimmed> DiskKeeper::TrimTopics(int64_t now_us, size_t& looks) {
  std::vector<Trimmed> trimmed;
  for (; looks < kLooksPerPass && trimmed.size() < kTopicsPerWrite; ++looks) {
    const Ref<DiskTopic> topic = due_.Take(now_us);
    if (!topic) break;
    DiskCounters::Add(counters_.retention_looks);
    // After it was taken: a change of them is looked at in the next pass. None: it was deleted.
    const auto settings = topics_.SettingsOf(topic->id());
    // Its floor and head may still change.
    if (settings && topic->handle->pending()) {
      due_.Wait(topic, now_us + 1);
      continue;
    }
    if (settings && topic->value_sizes.TakeSampleDue()) {
      if (const auto mean = MeanValueRowBytes(store_, topic->id(), topic->handle->head())) {
        topic->value_sizes.SetMean(*mean);
        topic->handle->SetValueBytes(topic->value_sizes.bytes());
      }
    }
    Trimmed one;
    if (settings && TrimTopic(topic, *settings, now_us, &one)) trimmed.push_back(std::move(one));
    empty_.AddIfEmpty(topic);
  }
  return trimmed;
}

bool DiskKeeper::TrimTopic(const Ref<DiskTopic>& of, const core::TopicSettings& settings,
                           int64_t now_us, Trimmed* trimmed) {
  DiskTopic& topic = *of;
  const core::ReplayTopic& handle = *topic.handle;
  Recall(topic);
  const Offset before = handle.floor();
  bool readable = true;
  const Offset floor = FloorFor(topic, settings, now_us, &readable);
  if (floor <= before) {
    if (!readable) {
      due_.Wait(of, now_us + kRetry.count());
    } else if (settings.retain_age.count() != 0 && topic.oldest_us != 0) {
      due_.Wait(of, topic.oldest_us + Micros(settings.retain_age) + 1);
    }
    return false;
  }
  // Up to where the batch with the floor begins, batches can go.
  const uint64_t bytes = topic.bytes_committed.load(std::memory_order_relaxed);
  Offset kept = floor;
  uint64_t kept_bytes = bytes;
  std::optional<BatchHead> first;
  if (floor < handle.head()) {
    first = reader_.HeadAt(topic, floor);
    if (!first) {
      due_.Wait(of, now_us + kRetry.count());
      return false;
    }
    kept = first->base;
    kept_bytes = first->bytes_before;
  }
  const core::Removed removed = RemovedBelow(topic, floor, first);
  topic.floor_bytes.store(kept_bytes, std::memory_order_relaxed);
  handle.RaiseFloor(floor, removed);
  topic.UpdateBytes();
  topic.oldest_us = 0;
  DiskCounters::Add(counters_.trimmed_records, floor - before);
  trimmed->topic = of;
  const uint64_t enough = std::clamp((bytes - kept_bytes) / 4, kPurgeBytesMin, kPurgeBytesMax);
  trimmed->is_much = kept_bytes - topic.purged_bytes >= enough;
  if (trimmed->is_much || !first) {
    trimmed->purge_before = kept;
    topic.purged = kept;
    topic.purged_bytes = kept_bytes;
  }
  return true;
}

void DiskKeeper::Recall(DiskTopic& topic) {
  const core::ReplayTopic& handle = *topic.handle;
  const Offset floor = handle.floor();
  if (std::exchange(topic.recalled, true) || floor == 0) return;
  core::Removed removed = handle.removed();
  removed.first = StoredIn(reader_.HeadAt(topic, 0), removed.first);
  removed.last = StoredIn(reader_.HeadAt(topic, floor - 1), removed.last);
  handle.RaiseFloor(floor, removed);
}

core::Removed DiskKeeper::RemovedBelow(const DiskTopic& topic, Offset floor,
                                       const std::optional<BatchHead>& first) {
  constexpr uint64_t kLatest = std::numeric_limits<uint64_t>::max();
  core::Removed removed = topic.handle->removed();
  if (topic.handle->floor() == 0) removed.first = StoredIn(reader_.HeadAt(topic, 0), {});
  // The batch in which the floor stands may lose a part.
  const bool cut = first && first->base < floor;
  removed.last = StoredIn(cut ? first : reader_.HeadAt(topic, floor - 1), {kLatest, kLatest});
  // Until the floor is raised: see Write.
  removed.since = kLatest;
  return removed;
}

Offset DiskKeeper::FloorFor(DiskTopic& topic, const core::TopicSettings& settings, int64_t now_us,
                            bool* readable) {
  const core::ReplayTopic& handle = *topic.handle;
  const Offset floor = handle.floor();
  // In this order: what is committed meanwhile is looked at in the next pass.
  const uint64_t bytes = topic.bytes_committed.load(std::memory_order_acquire);
  const Offset head = handle.head();
  if (floor >= head) return floor;
  const auto raise = [&](Offset* wanted, std::optional<Offset> to) {
    if (to) *wanted = std::max(*wanted, *to);
    if (!to) *readable = false;
  };
  Offset wanted = floor;
  if (settings.retain_messages != 0 && head - floor > settings.retain_messages) {
    wanted = head - settings.retain_messages;
  }
  const uint64_t floor_bytes = topic.floor_bytes.load(std::memory_order_relaxed);
  if (settings.retain_bytes != 0 && bytes - floor_bytes > settings.retain_bytes) {
    auto fits = reader_.FirstBatch(topic, floor, head, [&](const BatchHead& batch) {
      return batch.bytes_before + settings.retain_bytes >= bytes;
    });
    // The last batch stays, however large it is: there would be nothing to read at all.
    if (fits && *fits >= head) {
      const std::optional<BatchHead> last = reader_.HeadAt(topic, head - 1);
      fits = last ? std::optional(last->base) : std::nullopt;
    }
    raise(&wanted, fits);
  }
  if (settings.retain_age.count() != 0) {
    const int64_t before_us = now_us - Micros(settings.retain_age);
    const std::optional<int64_t> oldest_us = OldestOf(topic);
    if (!oldest_us) *readable = false;
    if (oldest_us && *oldest_us < before_us) {
      raise(&wanted, reader_.FirstBatch(topic, floor, head, [&](const BatchHead& batch) {
        return topic.StoredAt(batch, times_) >= before_us;
      }));
    }
  }
  if (wanted <= floor) return floor;
  Offset enough = floor;
  raise(&enough, reader_.FirstBatch(topic, floor, wanted, [&](const BatchHead& batch) {
    return batch.bytes_before >= floor_bytes + kBytesPerPass;
  }));
  return std::min(wanted, enough);
}

bool DiskKeeper::HasOlderThan(const DiskTopic& topic, Duration age) const {
  const Offset floor = topic.handle->floor();
  if (floor >= topic.handle->head()) return false;
  const std::optional<BatchHead> oldest = reader_.HeadAt(topic, floor);
  return !oldest || topic.StoredAt(*oldest, times_) < times_.NowMicros() - Micros(age);
}

std::optional<int64_t> DiskKeeper::OldestOf(DiskTopic& topic) {
  if (topic.oldest_us == 0) {
    const std::optional<BatchHead> oldest = reader_.HeadAt(topic, topic.handle->floor());
    if (!oldest) return std::nullopt;
    topic.oldest_us = topic.StoredAt(*oldest, times_);
  }
  return topic.oldest_us;
}

void DiskKeeper::Write(const std::vector<Trimmed>& trimmed) {
  std::vector<std::pair<std::string, std::string>> ranges;
  std::vector<std::pair<std::string, std::string>> large;
  std::vector<std::string> rows;
  for (const Trimmed& one : trimmed) {
    if (one.purge_before == 0) continue;
    const std::pair range(BatchKey(one.topic->id(), 0),
                          BatchKey(one.topic->id(), one.purge_before));
    if (one.is_much || space_.full()) ranges.push_back(range);
    if (const auto few = FewRowsIn(store_, store_.batches(), range.first, range.second)) {
      rows.insert(rows.end(), few->begin(), few->end());
    } else {
      large.push_back(range);
    }
  }
  // The floors have been raised, and the write below takes a sequence.
  const uint64_t since = writer_.committed() + 1;
  for (const Trimmed& one : trimmed) {
    const core::ReplayTopic& handle = *one.topic->handle;
    core::Removed removed = handle.removed();
    removed.since = since;
    handle.RaiseFloor(handle.floor(), removed);
  }
  std::promise<void> written;
  writer_.Remove(
      [&](rocksdb::WriteBatch& batch) {
        for (const Trimmed& one : trimmed) {
          // Of one that was deleted meanwhile there is no row any more, nor shall there be.
          const auto settings = topics_.SettingsOf(one.topic->id());
          if (settings) PutTopicRow(store_, batch, *one.topic, *settings);
        }
        for (const std::string& row : rows) batch.Delete(store_.batches(), row);
        for (const auto& [from, to] : large) batch.DeleteRange(store_.batches(), from, to);
      },
      /*sync=*/!ranges.empty(), [&] { written.set_value(); });
  written.get_future().wait();
  GiveBack(ranges);
}

void DiskKeeper::GiveBack(const std::vector<std::pair<std::string, std::string>>& ranges) {
  // Each replica frees its own space (replica_reclaimer.h).
  if (writer_.is_replicated()) return;
  for (const auto& [from, to] : ranges) removed_[from] = to;
  const bool full = space_.full();
  // With room, what was removed is forgotten before it is all back.
  if (full && !was_full_) FindDeleted();
  was_full_ = full;
  DropTables(store_, removed_);
  if (full) {
    // An error is found by the next write, too.
    if (NeedsFlush()) store_.Flush().PermitUncheckedError();
    // The next pass finds what this has moved into the ranges.
    merged_ = MergeOne(store_);
  } else {
    merged_ = false;
    SuggestMerges(store_, removed_);
    removed_.clear();
  }
}

void DiskKeeper::FindDeleted() {
  std::string row;
  const rocksdb::ReadOptions options;
  // Read first: ids up to there are taken by now, so that a topic that has one is found below.
  if (!store_.db().Get(options, store_.state(), SliceOf(kTopicKey), &row).ok()) return;
  const uint64_t last = DecodeNumber(kTopicKey, row).value_or(0);
  std::vector<uint64_t> there;
  // Of some the row is not written yet, of others not deleted yet.
  for (const DiskTopics::Entry& entry : topics_.All()) there.push_back(entry.topic->id());
  const std::unique_ptr<rocksdb::Iterator> at(store_.db().NewIterator(options, store_.topics()));
  for (at->Seek(TopicKey(0)); at->Valid(); at->Next()) {
    if (const auto id = DecodeTopicKey(ViewOf(at->key()))) there.push_back(*id);
  }
  if (!at->status().ok()) return;
  there.push_back(last + 1);
  std::sort(there.begin(), there.end());
  uint64_t next = 0;
  for (const uint64_t id : there) {
    if (id > last + 1) break;
    if (id > next) removed_[BatchKey(next, 0)] = BatchKey(id, 0);
    next = id + 1;
  }
}

bool DiskKeeper::NeedsFlush() {
  // A merge removes what was deleted once the deletion is in a table itself. With room that comes
  // by itself; on a full disk nothing is appended that would bring it there.
  return space_.full() && store_.WaitingTables() < kWaitingTablesMax &&
         space_.free_bytes() > 2 * store_.BytesInMemory();
}

}  // namespace belfry::store
