// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/replicas/raft/raft_core.h"
#include "broker/store/disk/store_opening.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/log/append_plan.h"
#include "broker/store/recovery/fail_stop.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"

namespace belfry::replicas {
namespace {

using core::ReplayTopic;

constexpr std::string_view kAppliedKey = "applied";
constexpr std::string_view kAppliedTermKey = "applied-term";
constexpr std::string_view kMembersKey = "members";
constexpr size_t kAppliedRowsBytes = 128;

// More entries than a shard can have committed without the member that it is recovered from.
constexpr LogIndex kLostEntriesMax = LogIndex{1} << 32;

std::string PathIn(const std::string& directory) { return directory + "/db"; }
// Holds the old database while a new one takes its place.
std::string ReplacedIn(const std::string& directory) { return directory + "/replaced"; }

}  // namespace

// ---- entries

std::string ReplicaStore::Encode(Term term, uint64_t token, const rocksdb::WriteBatch& changes) {
  std::string data;
  data.reserve(changes.GetDataSize() + 17);
  store::PutNumber(data, static_cast<uint8_t>(Entry::Kind::kChanges));
  store::PutNumber(data, term);
  store::PutNumber(data, token);
  data += changes.Data();
  return data;
}

std::string ReplicaStore::EncodeCompact(LogIndex through, uint64_t token) {
  std::string data;
  store::PutNumber(data, static_cast<uint8_t>(Entry::Kind::kForget));
  store::PutNumber(data, through);
  if (token != 0) store::PutNumber(data, token);
  return data;
}

ReplicaStore::Entry ReplicaStore::Decode(std::string_view data) {
  Entry entry;
  if (data.empty()) return entry;
  if (const auto members = ReadMemberChange(data)) {
    return {.kind = Entry::Kind::kMembers, .members = *members};
  }
  store::BytesReader reader(data);
  entry.kind = static_cast<Entry::Kind>(reader.Take<uint8_t>());
  if (entry.kind == Entry::Kind::kChanges) {
    entry.term = reader.Take<uint64_t>();
    entry.token = reader.Take<uint64_t>();
    entry.changes = reader.rest();
  } else if (entry.kind == Entry::Kind::kForget) {
    entry.through = reader.Take<uint64_t>();
    if (!reader.rest().empty()) entry.token = reader.Take<uint64_t>();
  }
  // An entry of a newer release cannot be skipped, because the replicas would diverge.
  BELFRY_CHECK(reader.good() && entry.kind <= Entry::Kind::kForget);
  return entry;
}

// ---- the replica

StatusOr<ReplicaStore::Opened> ReplicaStore::OpenReplicaDb(const std::string& path,
                                                           observability::Log& log) {
  auto opened = store::RocksStore::Open(path, log, store::RocksStore::Size::kOneOfMany);
  if (!opened.ok()) return opened.status();
  Opened copy{.store = std::move(opened->store)};
  const auto get = [&](std::string_view key, const auto& take) -> Status {
    std::string value;
    const rocksdb::Status got = copy.store->db().Get(rocksdb::ReadOptions(), copy.store->state(),
                                                     store::SliceOf(key), &value);
    if (got.IsNotFound() || (got.ok() && take(value))) return {};
    return DataLoss(fmt::format("the replica in {} is damaged: its row \"{}\"", path, key));
  };
  const auto number = [](std::string_view key, uint64_t* out) {
    return [key, out](const std::string& value) {
      const std::optional<uint64_t> decoded = store::DecodeNumber(key, value);
      *out = decoded.value_or(0);
      return decoded.has_value();
    };
  };
  Status read = get(kAppliedKey, number(kAppliedKey, &copy.applied));
  if (read.ok()) read = get(kAppliedTermKey, number(kAppliedTermKey, &copy.applied_term));
  if (read.ok()) {
    read = get(kMembersKey, [&](const std::string& value) {
      const std::optional<std::string_view> members = store::Unseal(kMembersKey, value);
      if (members) copy.members = ParseMembers(*members);
      return members.has_value();
    });
  }
  if (!read.ok()) return read;
  return copy;
}

StatusOr<std::unique_ptr<ReplicaStore>> ReplicaStore::Open(Around around) {
  if (Status made = store::MakeFolder(around.directory); !made.ok()) return made;
  const std::string path = PathIn(around.directory);
  std::error_code unknown;
  // If a crash interrupted a replacement, restore the old database.
  if (!std::filesystem::exists(path, unknown)) {
    store::Rename(ReplacedIn(around.directory), path);
  }
  store::RemoveAll(ReplacedIn(around.directory));
  if (!std::filesystem::exists(path, unknown)) {
    Status made = store::MakeStore(around.directory, around.store_id, around.log,
                                   store::RocksStore::Size::kOneOfMany);
    if (!made.ok()) return made;
  }
  auto opened = OpenReplicaDb(path, around.log);
  if (!opened.ok()) return opened.status();
  return std::unique_ptr<ReplicaStore>(new ReplicaStore(std::move(around), *std::move(opened)));
}

void ReplicaStore::Take(Opened opened) {
  {
    MutexLock lock(reading_);
    store_ = std::move(opened.store);
    reader_ = std::make_unique<ReplicaReader>(*store_, *this, around_.options.budget, around_.clock,
                                              around_.log);
  }
  reclaimer_.emplace(*store_, applying_);
  applied_ = opened.applied;
  applied_term_ = opened.applied_term;
  SetMembers(std::move(opened.members));
}

MemberList ReplicaStore::members() const {
  MutexLock lock(mutex_);
  return members_;
}

void ReplicaStore::SetMembers(MemberList members) {
  MutexLock lock(mutex_);
  members_ = std::move(members);
}

bool ReplicaStore::Replace(const std::string& path, MemberId self, bool began, Term term) {
  if (logs_ != 0) return false;
  {
    const auto arrived = OpenReplicaDb(path, around_.log);
    // Indexes from before and after a recovery do not compare.
    const bool is_superseded = RecoveryOf(applied_term_) < RecoveryOf(term);
    if (!arrived.ok() || (arrived->applied < applied_ && !is_superseded) ||
        RecoveryOf(arrived->applied_term) < RecoveryOf(term) ||
        !(arrived->members.empty() ? began : Contains(arrived->members, self))) {
      around_.log.Info(
          "a shard snapshot from another node is not needed or cannot be used",
          {{"path", path},
           {"why",
            arrived.ok()
                ? "it is older than the local replica, or does not list this node as a member"
                : MessageOf(arrived.status())}});
      return false;
    }
  }
  PutInPlace(path);
  return true;
}

bool ReplicaStore::Clear() {
  if (logs_ != 0) return false;
  const std::string folder = around_.directory + "/empty";
  // A crash may have left the directory behind.
  store::RemoveAll(folder);
  Status made = store::MakeFolder(folder);
  if (made.ok()) {
    made = store::MakeStore(folder, around_.store_id, around_.log,
                            store::RocksStore::Size::kOneOfMany);
  }
  if (!made.ok()) {
    around_.log.Warn("cannot delete the replica of a shard that has moved to other nodes",
                     {{"directory", around_.directory}, {"why", MessageOf(made)}});
    return false;
  }
  PutInPlace(PathIn(folder));
  store::RemoveAll(folder);
  return true;
}

bool ReplicaStore::Recover(std::span<const LogEntry> rest, const RaftMember& self, Term term) {
  if (logs_ != 0) return false;
  Apply(rest);
  MutexLock lock(replacing_);
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  const Status begun = core::Mutated(core::Mutant::kRecoveredInOldEpoch)
                           ? Status()
                           : BeginEpochs(*store_, around_.directory, batch, around_.options.random,
                                         around_.clock, around_.log);
  if (!begun.ok()) store::FailStop(around_.log, "a read", around_.directory, MessageOf(begun));
  SetMembers({self});
  batch.Put(store_->state(), store::SliceOf(kMembersKey),
            store::Seal(kMembersKey, TextOf(members())));
  applied_ += kLostEntriesMax;
  Write(batch, {.index = applied_, .term = term});
  // The replica must be durable before the Raft log records the new position.
  const rocksdb::Status flushed = store_->Flush();
  if (!flushed.ok())
    store::FailStop(around_.log, "a write", around_.directory, store::ErrorText(flushed));
  return true;
}

void ReplicaStore::PutInPlace(const std::string& path) {
  MutexLock lock(replacing_);
  {
    MutexLock read(reading_);
    reader_.reset();
    store_.reset();
  }
  const std::string place = PathIn(around_.directory);
  const std::string replaced = ReplacedIn(around_.directory);
  std::error_code error = store::Rename(place, replaced);
  if (!error) error = store::Rename(path, place);
  if (error) store::FailStop(around_.log, "a rename", around_.directory, error.message());
  Status moved = store::SyncFolder(around_.directory);
  auto opened = OpenReplicaDb(place, around_.log);
  if (moved.ok()) moved = opened.status();
  if (!moved.ok()) store::FailStop(around_.log, "a read", around_.directory, MessageOf(moved));
  store::RemoveAll(replaced);
  Take(*std::move(opened));
}

void ReplicaStore::Apply(std::span<const LogEntry> entries) {
  const LogEntry* unwritten = nullptr;
  for (const LogEntry& entry : entries) {
    // After a restart, Raft may deliver entries that are already applied.
    if (entry.index <= applied_) continue;
    BELFRY_CHECK(entry.index == applied_ + 1);
    const Entry said = Decode(entry.data);
    applied_ = entry.index;
    rocksdb::WriteBatch batch;
    if (said.kind == Entry::Kind::kChanges && said.term == entry.term) {
      std::string rows;
      // Reserve space for the rows that Write adds, so that the batch is not copied again.
      rows.reserve(said.changes.size() + kAppliedRowsBytes);
      rows = said.changes;
      batch = rocksdb::WriteBatch(std::move(rows));
    } else if (said.kind == Entry::Kind::kMembers) {
      SetMembers(ParseMembers(said.members));
      batch.Put(store_->state(), store::SliceOf(kMembersKey),
                store::Seal(kMembersKey, std::string(said.members)));
    } else {
      unwritten = &entry;
      continue;
    }
    Write(batch, entry);
    unwritten = nullptr;
  }
  if (unwritten == nullptr) return;
  rocksdb::WriteBatch batch;
  Write(batch, *unwritten);
}

void ReplicaStore::Write(rocksdb::WriteBatch& batch, const LogEntry& last) {
  const LogIndex applied =
      core::Mutated(core::Mutant::kAppliedTwice) ? last.index / 4 * 4 : last.index;
  batch.Put(store_->state(), store::SliceOf(kAppliedKey),
            store::EncodeNumber(kAppliedKey, applied));
  if (std::exchange(applied_term_, last.term) != last.term) {
    batch.Put(store_->state(), store::SliceOf(kAppliedTermKey),
              store::EncodeNumber(kAppliedTermKey, last.term));
  }
  const MutexLock lock(applying_);
  const rocksdb::Status written = store_->WriteUnlogged(batch, store::RocksStore::ForAWhile());
  if (!written.ok())
    store::FailStop(around_.log, "a write", around_.directory, store::ErrorText(written));
}

bool ReplicaStore::Flush() {
  MutexLock lock(replacing_);
  const rocksdb::Status flushed = core::Mutated(core::Mutant::kFlushesParts)
                                      ? store_->db().Flush({}, store_->state())
                                      : store_->Flush();
  if (flushed.ok()) return true;
  around_.log.Warn("cannot flush a shard's replica to its tables yet",
                   {{"directory", around_.directory}, {"why", store::ErrorText(flushed)}});
  return false;
}

std::optional<core::ReadAnswer> ReplicaStore::ReadCopy(const core::ReadRequest& request) {
  MutexLock lock(reading_);
  return reader_ == nullptr ? std::nullopt : reader_->Read(request);
}

// ---- leading

void ReplicaStore::Lead(Term term) {
  store::DiskLogOptions options = around_.options;
  options.directory = around_.directory;
  auto opened = store::DiskLog::OpenShared(
      std::move(options), {.store = *store_, .face = *this, .group = around_.threads},
      around_.listener, around_.clock, around_.log);
  // The rows were read a moment ago or written by this process, so a failure means a bad disk.
  if (!opened.ok()) {
    store::FailStop(around_.log, "a read", around_.directory, MessageOf(opened.status()));
  }
  ++logs_;
  std::shared_ptr<store::DiskLog> inner((*opened).release(), [this](store::DiskLog* log) {
    around_.threads.leads([this, log] {
      delete log;
      --logs_;
    });
  });
  store::DiskLog& led = *inner;
  const auto install = [&](bool even_if_ended) {
    MutexLock lock(mutex_);
    if (term <= ended_term_ && !even_if_ended) return false;
    term_ = term;
    inner_.swap(inner);
    return true;
  };
  if (!install(false)) {
    // The store may have been read while the next leader changed it. Not under the lock, because
    // StepDown calls the listener.
    led.StepDown();
    install(true);
  }
  led.ReportHeldValues();
}

void ReplicaStore::Yield() {
  std::shared_ptr<store::DiskLog> inner;
  {
    MutexLock lock(mutex_);
    inner_.swap(inner);
  }
  // Other threads may still hold the log, and wait for appends that it will never store.
  if (inner) inner->StepDown();
}

const rocksdb::WriteBatch* ReplicaStore::Plan(Term term) {
  const auto log = InnerOf(term);
  return log ? log->Plan() : nullptr;
}

void ReplicaStore::Finish(Term term) {
  if (const auto log = InnerOf(term)) log->Finish();
}

void ReplicaStore::StepDown(Term term) {
  {
    MutexLock lock(mutex_);
    ended_term_ = std::max(ended_term_, term);
  }
  if (const auto log = InnerOf(term)) log->StepDown();
}

std::shared_ptr<store::DiskLog> ReplicaStore::InnerOf(Term term) const {
  MutexLock lock(mutex_);
  return term_ == term ? inner_ : nullptr;
}

std::shared_ptr<store::DiskLog> ReplicaStore::inner() const {
  MutexLock lock(mutex_);
  return inner_;
}

// ---- requests that only the leader serves

void ReplicaStore::Append(core::Append append) {
  if (const auto log = inner()) return log->Append(std::move(append));
  store::RefuseAtOnce(append, ErrorCode::kOwnerAway, around_.listener);
}

void ReplicaStore::Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) {
  if (const auto log = inner()) return log->Read(std::move(request), std::move(done));
  around_.threads.leads([done = std::move(done)] { done({.error = ErrorCode::kOwnerAway}); });
}

void ReplicaStore::Locate(Ref<const ReplayTopic> topic, core::Landmark landmark,
                          std::function<void(ErrorCode, core::Offset)> done) {
  if (const auto log = inner()) return log->Locate(std::move(topic), landmark, std::move(done));
  around_.threads.leads([done = std::move(done)] { done(ErrorCode::kOwnerAway, 0); });
}

core::StorePosition ReplicaStore::committed() const {
  const auto log = inner();
  return {around_.store_id, log ? log->committed().sequence : 0};
}

}  // namespace belfry::replicas
