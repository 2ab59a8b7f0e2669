// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/disk_writer.h"

#include <pthread.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/log/append_plan.h"
#include "broker/store/recovery/fail_stop.h"

namespace belfry::store {
namespace {

// RocksDB looks for room every 5 s. When there is some and it still takes nothing, a new start
// helps.
constexpr Duration kRecoveryTime = std::chrono::seconds(12);

}  // namespace

DiskWriter::DiskWriter(const Around& around, uint64_t sequence, size_t queue_bytes_max,
                       std::string directory)
    : around_(around),
      queue_bytes_max_(queue_bytes_max),
      directory_(std::move(directory)),
      probe_(directory_ + "/lock"),
      committed_(sequence),
      producers_(ProducerCache::BytesWithin(
                     around.budget, around.group == nullptr ? 1 : RocksStore::kStoresPerNode),
                 [this](uint64_t id) { return static_cast<bool>(around_.topics.FindId(id)); }),
      damaged_(around.log, around.clock),
      sequence_(sequence),
      synced_(sequence) {
  if (around_.group != nullptr) return;
  dispatcher_ = std::make_unique<Workers>("store-dispatch", 1);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "store-writer");
}

DiskWriter::~DiskWriter() { Stop(); }

void DiskWriter::Stop() {
  if (around_.group != nullptr) {
    StepDown();
    return Drain(around_.group->dispatch);
  }
  if (!thread_.joinable()) return;
  {
    MutexLock lock(mutex_);
    ending_ = true;
  }
  changed_.notify_all();
  around_.store.StopWaiting();
  thread_.join();
  // What it still hands on may ask this writer.
  dispatcher_.reset();
}

void DiskWriter::Append(core::Append append) {
  if (around_.space.full() && !append.removes_values) {
    DiskCounters::Add(around_.counters.refused_full);
    return RefuseAtOnce(append, ErrorCode::kStoreFull, around_.listener);
  }
  const size_t bytes = append.bytes();
  // One that is larger than the queue still finds its way through an empty one.
  const size_t before = waiting_bytes_.fetch_add(bytes);
  if (before != 0 && before + bytes > queue_bytes_max_) {
    waiting_bytes_.fetch_sub(bytes);
    DiskCounters::Add(around_.counters.refused_busy);
    return RefuseAtOnce(append, ErrorCode::kStoreBusy, around_.listener);
  }
  DiskCounters::Add(around_.counters.queued);
  DiskCounters::Add(around_.counters.queued_bytes, bytes);
  Work work{.append = std::move(append), .bytes = bytes};
  if (Push(work)) return;
  around_.counters.queued.fetch_sub(1, std::memory_order_relaxed);
  around_.counters.queued_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  waiting_bytes_.fetch_sub(bytes);
  RefuseAtOnce(work.append, ErrorCode::kOwnerAway, around_.listener);
}

bool DiskWriter::Push(Work& work) {
  {
    MutexLock lock(mutex_);
    if (stepped_down_) return false;
    queue_.push_back(std::move(work));
  }
  around_.group == nullptr ? changed_.notify_one() : around_.group->wake();
  return true;
}

void DiskWriter::PushChange(Work change) {
  if (!Push(change) && change.done) around_.group->dispatch(std::move(change.done));
}

void DiskWriter::Change(StoreChange change, bool sync, TopicStore::Done done) {
  PushChange({.change = std::move(change), .sync = sync, .done = std::move(done)});
}

void DiskWriter::Remove(StoreChange change, bool sync, TopicStore::Done done) {
  PushChange({.change = std::move(change), .sync = sync, .removes = true, .done = std::move(done)});
}

void DiskWriter::Erase(StoreChange change, bool sync, TopicStore::Done done) {
  Work work{.change = std::move(change), .sync = sync, .done = std::move(done)};
  work.begins_group = true;
  PushChange(std::move(work));
}

void DiskWriter::Review(StoreChange change) {
  PushChange({.change = std::move(change), .begins_group = true});
}

bool DiskWriter::Await() {
  MutexLock lock(mutex_);
  while (queue_.empty() && !ending_) {
    if (!unsynced_since_) {
      changed_.wait(lock);
      continue;
    }
    const Duration left = kSyncInterval - (wait_clock_.Now() - *unsynced_since_);
    if (left.count() <= 0) return true;
    changed_.wait_for(lock, left);
  }
  return !queue_.empty();
}

std::vector<DiskWriter::Work> DiskWriter::Take() {
  const size_t bytes_max = around_.group == nullptr ? kGroupBytes : kReplicatedBytes;
  std::vector<Work> works;
  size_t bytes = 0;
  MutexLock lock(mutex_);
  while (!queue_.empty()) {
    const Work& next = queue_.front();
    if (!works.empty() && (next.begins_group || bytes + next.bytes > bytes_max)) break;
    bytes += next.bytes;
    works.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  return works;
}

void DiskWriter::Run() {
  while (Await()) {
    if (std::vector<Work> works = Take(); !works.empty()) {
      PlanWorks(std::move(works));
      WriteOut();
      Dispatch();
    }
    if (unsynced_since_ && wait_clock_.Now() - *unsynced_since_ >= kSyncInterval) Sync();
  }
  Sync();
}

void DiskWriter::PlanWorks(std::vector<Work> works) {
  producers_.Shrink();
  size_t appends = 0;
  size_t bytes = 0;
  for (const Work& work : works) {
    appends += work.change ? 0 : 1;
    bytes += work.bytes;
  }
  if (appends != 0) around_.space.Look(bytes);
  const bool full = around_.space.full();
  planned_ = std::make_unique<Planned>(Planned{
      .group = WriteGroup({around_.store, around_.topics, around_.changed, around_.recent,
                           producers_, around_.clock, around_.times, around_.counters, damaged_},
                          sequence_, bytes + (64 << 10)),
      .bytes = bytes});
  WriteGroup& group = planned_->group;
  for (Work& work : works) {
    if (work.done) planned_->done.push_back(std::move(work.done));
    if (stepped_down_) {
      if (!work.change) group.Refuse(std::move(work.append), ErrorCode::kOwnerAway);
    } else if (work.change) {
      group.Change(work.change);
      if (work.removes) group.TakeSequence();
      planned_->sync = planned_->sync || work.sync;
    } else if (full && !work.append.removes_values) {
      DiskCounters::Add(around_.counters.refused_full);
      group.Refuse(std::move(work.append), ErrorCode::kStoreFull);
    } else {
      group.Append(std::move(work.append));
    }
  }
  around_.counters.queued.fetch_sub(appends, std::memory_order_relaxed);
  around_.counters.queued_bytes.fetch_sub(bytes, std::memory_order_relaxed);
}

void DiskWriter::WriteOut() {
  WriteGroup& group = planned_->group;
  rocksdb::WriteBatch& batch = group.Finish();
  // Duplicates alone write nothing; but what they repeat may not be synced yet.
  const bool sync =
      planned_->sync || (group.tells_stored() && (batch.Count() != 0 || unsynced_since_));
  if (batch.Count() != 0) {
    Write(batch, group.sequence(), sync);
  } else if (sync) {
    Sync();
  }
  if (around_.visible != nullptr) {
    around_.visible->Set({.sequence = sequence_, .synced = synced_});
  }
}

void DiskWriter::Dispatch() {
  planned_->group.MakeVisible();
  committed_.store(sequence_, std::memory_order_release);
  const std::unique_ptr<Planned> planned = std::move(planned_);
  std::vector<core::Commit> commits = planned->group.TakeCommits();
  const size_t bytes = planned->bytes;
  std::function<void()> rest;
  if (bytes <= kAtOnceBytes && planned->done.empty() && dispatching_ == 0) {
    if (!commits.empty()) rest = around_.listener.BeginCommits(std::move(commits));
    if (!rest) {
      waiting_bytes_.fetch_sub(bytes);
      return;
    }
  } else {
    const auto all = std::make_shared<std::vector<core::Commit>>(std::move(commits));
    rest = [this, all] {
      if (!all->empty()) around_.listener.OnCommits(std::move(*all));
    };
  }
  ++dispatching_;
  auto tell = [this, rest = std::move(rest), done = std::move(planned->done), bytes] {
    rest();
    for (const TopicStore::Done& change_done : done) change_done();
    waiting_bytes_.fetch_sub(bytes);
    --dispatching_;
  };
  dispatcher_ == nullptr ? around_.group->dispatch(std::move(tell))
                         : dispatcher_->Post(std::move(tell));
}

// ---- of a group

const rocksdb::WriteBatch* DiskWriter::Plan() {
  while (!stepped_down_) {
    std::vector<Work> works = Take();
    if (works.empty()) return nullptr;
    PlanWorks(std::move(works));
    const rocksdb::WriteBatch& batch = planned_->group.Finish();
    if (batch.Count() != 0 || planned_->group.tells_of_values()) return &batch;
    // All of it was refused, or stored before.
    Dispatch();
  }
  return nullptr;
}

void DiskWriter::Finish() {
  sequence_ = synced_ = planned_->group.sequence();
  Dispatch();
}

void DiskWriter::StepDown() {
  {
    MutexLock lock(mutex_);
    stepped_down_ = true;
  }
  if (planned_ != nullptr) {
    planned_->group.MarkUnknown();
    Dispatch();
  }
  for (std::vector<Work> works = Take(); !works.empty(); works = Take()) {
    PlanWorks(std::move(works));
    Dispatch();
  }
}

// ---- the disk

void DiskWriter::Write(rocksdb::WriteBatch& batch, uint64_t sequence, bool sync) {
  const Instant began = wait_clock_.Now();
  around_.counters.writing_since_ns.store(around_.clock.Now().time_since_epoch().count());
  const bool synced = sync && !core::Mutated(core::Mutant::kAckBeforeSync);
  const rocksdb::Status written =
      around_.store.Write(synced, batch, [this, since = Instant::max()]() mutable {
        around_.space.Look();
        if (around_.space.full()) since = Instant::max();
        since = std::min(since, wait_clock_.Now());
        return wait_clock_.Now() - since < kRecoveryTime;
      });
  if (!written.ok()) FailStop(around_.log, "a write", directory_, ErrorText(written));
  around_.counters.writing_since_ns.store(0);
  DiskCounters::Add(around_.counters.groups);
  const uint64_t before = synced_;
  sequence_ = sequence;
  if (sync) {
    DiskCounters::Add(around_.counters.synced_groups);
    DiskCounters::Add(around_.counters.sync_ns,
                      static_cast<uint64_t>((wait_clock_.Now() - began).count()));
    Written(sequence_);
    // Of the group before: its own follows beside the next group.
    around_.tip->WaitFor(before);
  } else if (!unsynced_since_) {
    unsynced_since_ = wait_clock_.Now();
  }
}

void DiskWriter::Sync() {
  if (!unsynced_since_) return;
  around_.counters.writing_since_ns.store(around_.clock.Now().time_since_epoch().count());
  const rocksdb::Status synced = around_.store.db().FlushWAL(/*sync=*/true);
  if (!synced.ok()) FailStop(around_.log, "a sync", directory_, ErrorText(synced));
  around_.counters.writing_since_ns.store(0);
  Written(sequence_);
  if (around_.visible != nullptr) {
    around_.visible->Set({.sequence = committed(), .synced = synced_});
  }
}

void DiskWriter::Written(uint64_t sequence) {
  if (const std::string why = probe_.Look(); !why.empty()) {
    FailStop(around_.log, "a sync", directory_, why);
  }
  synced_ = sequence;
  unsynced_since_.reset();
  around_.tip->Announce(sequence);
}

}  // namespace belfry::store
