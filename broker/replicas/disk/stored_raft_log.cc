// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/stored_raft_log.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/replicas/disk/raft_log_rows.h"
#include "broker/store/disk/store_opening.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/recovery/fail_stop.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"

namespace belfry::replicas {
namespace {

using core::Mutant;
using core::Mutated;

// The version in the row "format" once the logs are in segments. It is higher than any that the
// releases with logs in RocksDB accept, so they refuse the directory.
constexpr uint32_t kFormatWithSegments = 4;
constexpr std::string_view kSegmentsFolder = "/segments";
constexpr std::string_view kManifestNote = "segments";
// The note that held the mark while the logs were in RocksDB.
constexpr std::string_view kOldMarkNote = "mark";
// Live entries are moved out of old segments when the files exceed twice the live bytes plus this
// many segments.
constexpr uint64_t kSpareSegments = 4;
// Segments deleted per call; few, because heartbeats wait meanwhile.
constexpr int kDeletionsMax = 4;

std::string NoteKey(std::string_view name) { return fmt::format("note {}", name); }

Status MustNotVote(const std::string& directory, const Status& why) {
  if (why.code() != StatusCode::kDataLoss) return why;
  return DataLoss(
      fmt::format("the votes of this node in {} are damaged ({}), so it must not vote again",
                  directory, MessageOf(why)));
}

}  // namespace

StatusOr<std::unique_ptr<StoredRaftLog>> StoredRaftLog::Open(
    const std::string& directory, const std::function<uint64_t()>& random, uint64_t segment_bytes,
    observability::Log& log) {
  auto lock = store::DirectoryLock::Take(directory);
  if (!lock.ok()) return lock.status();
  const std::string path = directory + "/db";
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown)) {
    const std::string owner = std::filesystem::path(directory).parent_path().filename();
    const uint64_t id = Mutated(Mutant::kMemberIdReused) ? store::SealHash(owner) : random();
    Status made = store::MakeStore(directory, id, log, store::RocksStore::Size::kOnlyOne);
    if (!made.ok()) return made;
    log.Info("created a new, empty store for replicas", {{"directory", directory}});
  }
  auto opened = store::RocksStore::OpenWhole(path, log);
  if (!opened.ok()) return MustNotVote(directory, opened.status());
  std::string value;
  const rocksdb::Status got = (*opened)->db().Get(rocksdb::ReadOptions(), (*opened)->state(),
                                                  store::SliceOf(store::kFormatKey), &value);
  const std::optional<store::FormatRow> format =
      got.ok() ? store::DecodeFormat(value) : std::nullopt;
  if (!format) return DataLoss(fmt::format("{} is damaged: its row \"format\"", directory));
  if (format->version > kFormatWithSegments) {
    return FailedPrecondition(
        fmt::format("{} was written by a newer release; run that release", directory));
  }
  std::unique_ptr<StoredRaftLog> own(new StoredRaftLog(
      directory, *std::move(lock), *std::move(opened), format->store, segment_bytes, log));
  const Status read = format->version == kFormatWithSegments ? own->Replay() : own->Migrate();
  if (!read.ok()) return MustNotVote(directory, read);
  if (Status freed = FreeRaftLogRows(*own->store_); !freed.ok()) {
    log.Warn("cannot free the space of migrated raft logs yet; the next start tries again",
             {{"directory", directory}, {"why", MessageOf(freed)}});
  }
  own->mark_ = own->records_.mark();
  own->began_ = own->mark_ + 1;
  return own;
}

StoredRaftLog::StoredRaftLog(std::string directory, std::unique_ptr<store::DirectoryLock> lock,
                             std::unique_ptr<store::RocksStore> store, uint64_t id,
                             uint64_t segment_bytes, observability::Log& log)
    : directory_(std::move(directory)),
      lock_(std::move(lock)),
      store_(std::move(store)),
      id_(id),
      log_(log),
      probe_(directory_ + "/lock"),
      segment_bytes_(segment_bytes),
      files_(*store_->db().GetEnv(), directory_ + std::string(kSegmentsFolder)) {}

Status StoredRaftLog::Replay() {
  const std::string manifest = Note(kManifestNote);
  if (manifest.empty()) return DataLoss("the list of its segments is missing");
  Status status = files_.Replay(manifest, [this](std::string_view record, RecordPlace place) {
    return records_.Apply(record, place);
  });
  if (!status.ok()) return status;
  // A checkpoint is synced before its segment is listed.
  if (files_.newest_bytes() == 0) return DataLoss("its newest segment is empty");
  if (!records_.HasAllEntries()) return DataLoss("entries are missing from its segments");
  status = StartSegment();
  return status.ok() ? StoreManifest(store::RocksStore::NewBatch(0)) : status;
}

// Also initializes a new directory. The migration takes effect only when the format row is written,
// so a crash merely repeats it.
Status StoredRaftLog::Migrate() {
  const std::string folder = directory_ + std::string(kSegmentsFolder);
  store::RemoveAll(folder);
  if (Status copied = CopyRows(); !copied.ok()) {
    // The disk may be full.
    store::RemoveAll(folder);
    return copied;
  }
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  batch.Put(store_->state(), store::SliceOf(store::kFormatKey),
            store::EncodeFormat({.version = kFormatWithSegments, .store = id_}));
  const bool has_rows = !records_.groups().empty();
  if (has_rows) DeleteRaftLogRows(*store_, batch);
  if (Status stored = StoreManifest(std::move(batch)); !stored.ok()) return stored;
  // Flush, so that the format row does not depend on RocksDB's write-ahead log alone.
  store_->Flush().PermitUncheckedError();
  if (has_rows) log_.Info("raft logs migrated to segment files", {{"directory", directory_}});
  return {};
}

Status StoredRaftLog::CopyRows() {
  Status status = store::MakeFolder(directory_ + std::string(kSegmentsFolder));
  if (status.ok()) status = store::SyncFolder(directory_);
  if (status.ok()) status = StartSegment();
  if (!status.ok()) return status;
  status = ReadRaftLogRows(*store_, [this](const Change& change) {
    if (!Add(change)) return DataLoss(fmt::format("the log of shard {} has a hole", change.group));
    const Status written = files_.Write(/*sync=*/false);
    return written.ok() && is_segment_full() ? StartSegment() : written;
  });
  if (!status.ok()) return status;
  BELFRY_CHECK(
      Add(RaftRecords::MarkRecord(std::strtoull(Note(kOldMarkNote).c_str(), nullptr, 10))));
  return files_.Write(/*sync=*/true);
}

// ---- notes

std::string StoredRaftLog::Note(std::string_view name) {
  const std::string key = NoteKey(name);
  std::string value;
  const rocksdb::Status got = store_->db().Get(store::CheckedReads(), store_->state(), key, &value);
  if (got.IsNotFound()) return {};
  if (!got.ok()) store::FailStop(log_, "a read", directory_, store::ErrorText(got));
  const std::optional<std::string_view> row = store::Unseal(key, value);
  if (!row) store::FailStop(log_, "a read", directory_, key + " is corrupt");
  return std::string(*row);
}

void StoredRaftLog::SetNote(std::string_view name, std::string_view value) {
  rocksdb::WriteBatch batch = store::RocksStore::NewBatch(0);
  PutNote(name, value, batch);
  Require(WriteRows(batch));
}

void StoredRaftLog::PutNote(std::string_view name, std::string_view value,
                            rocksdb::WriteBatch& batch) {
  const std::string key = NoteKey(name);
  batch.Put(store_->state(), key, store::Seal(key, std::string(value)));
}

Status StoredRaftLog::WriteRows(rocksdb::WriteBatch& batch) {
  const Status written =
      store::StatusOf(store_->Write(/*sync=*/true, batch, store::RocksStore::ForAWhile()));
  return written.ok() ? Probe() : written;
}

Status StoredRaftLog::Probe() const {
  const std::string why = probe_.Look();
  return why.empty() ? Status() : FailedPrecondition(why);
}

// ---- the logs

RaftLog::Stored StoredRaftLog::Load(GroupId group) {
  const auto found = records_.groups().find(group);
  return found == records_.groups().end() ? Stored() : found->second.stored;
}

bool StoredRaftLog::Add(std::string_view head, std::string_view body) {
  return records_.Apply(head, files_.Add(head, body));
}

bool StoredRaftLog::Add(const Change& change) {
  bool fits = Mutated(Mutant::kPromiseNotLogged) ||
              Add(RaftRecords::BallotRecord(change.group, change.ballot));
  if (change.begin) fits = fits && Add(RaftRecords::BeginRecord(change.group, *change.begin));
  for (const LogEntry& entry : change.entries) {
    fits = fits && Add(RaftRecords::EntryHead(change.group, entry), entry.data);
  }
  return fits;
}

void StoredRaftLog::Store(std::span<const Change> changes, bool sync) {
  for (const Change& change : changes) BELFRY_CHECK(Add(change));
  const bool is_first_promise = sync && mark_ < began_;
  if (is_first_promise) BELFRY_CHECK(Add(RaftRecords::MarkRecord(began_)));
  Write(sync && !Mutated(Mutant::kPromiseNotSynced));
  if (is_first_promise) mark_ = began_;
  has_promised_ = has_promised_ || sync;
}

void StoredRaftLog::RaiseMark() {
  if (!std::exchange(has_promised_, false)) return;
  BELFRY_CHECK(Add(RaftRecords::MarkRecord(mark_ + 1)));
  Write(/*sync=*/true);
  // Other nodes may see the new mark only after it is synced.
  ++mark_;
}

void StoredRaftLog::Forget(GroupId group, LogIndex through) {
  if (through <= Load(group).runs.front().first) return;
  BELFRY_CHECK(Add(RaftRecords::ForgetRecord(group, through)));
  Write(/*sync=*/false);
}

void StoredRaftLog::Write(bool sync) {
  Require(files_.Write(sync));
  if (is_segment_full()) {
    RetireSegments();
    SyncSegments();
  } else if (sync) {
    CheckDisk();
  }
}

void StoredRaftLog::Read(GroupId group, LogIndex from,
                         const std::function<bool(const LogEntry&)>& take) {
  const auto found = records_.groups().find(group);
  if (found == records_.groups().end() || from <= found->second.begin()) return;
  const auto& places = found->second.places;
  for (size_t at = from - found->second.begin() - 1; at < places.size(); ++at) {
    if (!take(ReadEntry(places[at]))) return;
  }
}

LogEntry StoredRaftLog::ReadEntry(RecordPlace place) {
  const StatusOr<std::string_view> record = files_.Read(place);
  if (!record.ok()) store::FailStop(log_, "a read", directory_, MessageOf(record.status()));
  return RaftRecords::DecodeEntry(*record);
}

// ---- segments

Status StoredRaftLog::StartSegment() {
  if (Status started = files_.StartSegment(segment_bytes_); !started.ok()) return started;
  for (const std::string& record : records_.Checkpoint()) files_.Add(record);
  return files_.Write(/*sync=*/true);
}

Status StoredRaftLog::StoreManifest(rocksdb::WriteBatch batch) {
  PutNote(kManifestNote, files_.Manifest(), batch);
  if (Status written = WriteRows(batch); !written.ok()) return written;
  files_.DeleteRetired();
  return {};
}

void StoredRaftLog::Reclaim(uint64_t free_bytes) {
  free_bytes_ = free_bytes;
  if (RetireSegments()) SyncSegments();
}

bool StoredRaftLog::RetireSegments() {
  bool has_copied = false;
  int retired = 0;
  while (retired < kDeletionsMax && files_.oldest() != files_.newest()) {
    if (const uint64_t live = records_.LiveBytesIn(files_.oldest()); live != 0) {
      const uint64_t allowed = 2 * records_.LiveBytes() + kSpareSegments * segment_bytes_;
      // The next segment has to fit, too.
      const bool has_room = live + segment_bytes_ <= free_bytes_;
      if (has_copied || !has_room || files_.bytes() <= allowed) break;
      MoveEntriesOf(files_.oldest());
      free_bytes_ -= live;
      has_copied = true;
    }
    files_.RetireOldest();
    ++retired;
  }
  return retired != 0;
}

void StoredRaftLog::SyncSegments() {
  // Sync first the records that moved or removed the entries of retired segments.
  Require(files_.has_unwritten() ? files_.Write(/*sync=*/true) : files_.Sync());
  if (is_segment_full()) Require(StartSegment());
  Require(StoreManifest(store::RocksStore::NewBatch(0)));
}

void StoredRaftLog::MoveEntriesOf(uint32_t segment) {
  for (const auto& [id, group] : records_.groups()) {
    // Iterate by value, because each move changes the place of its entry.
    for (const RecordPlace place : group.places) {
      if (place.segment != segment) continue;
      const LogEntry entry = ReadEntry(place);
      BELFRY_CHECK(Add(RaftRecords::MovedHead(id, entry), entry.data));
    }
  }
}

void StoredRaftLog::Require(const Status& written) const {
  if (!written.ok()) store::FailStop(log_, "a write", directory_, MessageOf(written));
}

void StoredRaftLog::CheckDisk() const {
  if (const Status probed = Probe(); !probed.ok()) {
    store::FailStop(log_, "a sync", directory_, MessageOf(probed));
  }
}

}  // namespace belfry::replicas
