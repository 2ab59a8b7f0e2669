// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/store_opening.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <limits>
#include <utility>
#include <vector>

#include "broker/core/node/mutant.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/recovery/recovery.h"
#include "broker/store/rocks/space_watch.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"
#include "common/random_id.h"

namespace belfry::store {
namespace {

using core::ReplayTopic;

// More commits than can have been seen and lost together.
constexpr uint64_t kLostCommitsMax = uint64_t{1} << 32;

// Where a store goes on that has lost the commits after this sequence: higher than any that a
// reader has seen, also if the same backup was restored before. No store commits once a
// microsecond.
uint64_t SequenceAfterLoss(uint64_t sequence, const Clock& clock) {
  const auto wall_us = static_cast<uint64_t>(clock.WallUnixMicros());
  return wall_us > sequence ? wall_us : sequence + kLostCommitsMax;
}

void PutLossMark(RocksStore& store, rocksdb::WriteBatch& batch, std::string_view key,
                 uint64_t sequence) {
  if (core::Mutated(core::Mutant::kNoLossMark)) return;
  batch.Put(store.state(), SliceOf(key), EncodeNumber(key, sequence));
}

// A topic as its rows tell it.
struct Found {
  uint64_t id = 0;
  TopicRow row{};
  EndRow end{};
  core::Moved moved{};
  bool sealed = false;
  int64_t moved_ahead_us = 0;
  RemovedRow removed{};
};

Status Damaged(const std::string& directory, std::string_view what) {
  return DataLoss(
      fmt::format("the store in {} is damaged: {}; nothing was removed: restore it from a backup, "
                  "or move the directory aside to start with an empty store",
                  directory, what));
}

// What RocksDB could not read: of a disk that fails, or that it may not read, nobody knows whether
// it is damaged.
Status Unreadable(const std::string& directory, const rocksdb::Status& error) {
  if (!error.IsIOError()) return Damaged(directory, ErrorText(error));
  return Internal(fmt::format(
      "cannot read the store in {}: {}; check the disk and the permissions of the directory",
      directory, ErrorText(error)));
}

// None: there is no such row.
StatusOr<std::optional<std::string>> Get(RocksStore& store, std::string_view key,
                                         const std::string& directory) {
  std::string value;
  const rocksdb::Status got =
      store.db().Get(rocksdb::ReadOptions(), store.state(), SliceOf(key), &value);
  if (got.IsNotFound()) return std::optional<std::string>();
  if (!got.ok()) return Unreadable(directory, got);
  return std::optional<std::string>(std::move(value));
}

// `missing`: what is meant if there is no such row.
StatusOr<uint64_t> GetNumber(RocksStore& store, std::string_view key, uint64_t missing,
                             const std::string& directory) {
  auto value = Get(store, key, directory);
  if (!value.ok()) return value.status();
  if (!*value) return missing;
  const std::optional<uint64_t> number = DecodeNumber(key, **value);
  if (!number) return Damaged(directory, fmt::format("its row \"{}\"", key));
  return *number;
}

StatusOr<StorageTimes::Kept> ReadTimes(RocksStore& store, const std::string& directory) {
  const auto row = Get(store, kTimesKey, directory);
  if (!row.ok()) return row.status();
  if (*row) {
    const auto bytes = Unseal(kTimesKey, **row);
    auto times = bytes ? StorageTimes::Decode(*bytes) : std::nullopt;
    if (times) return *std::move(times);
    return Damaged(directory, fmt::format("its row \"{}\"", kTimesKey));
  }
  // An earlier release has written it, or it is new.
  const auto clock = GetNumber(store, kClockKey, 0, directory);
  if (!clock.ok()) return clock.status();
  StorageTimes::Kept times;
  if (*clock != 0) times.clock = {.now_us = static_cast<int64_t>(*clock)};
  return times;
}

StatusOr<std::vector<Found>> ReadTopics(RocksStore& store, const std::string& directory) {
  std::vector<Found> found;
  std::vector<std::pair<uint64_t, EndRow>> ends;
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  // They are read once.
  options.fill_cache = false;
  options.readahead_size = 1 << 20;
  const std::unique_ptr<rocksdb::Iterator> row(store.db().NewIterator(options, store.topics()));
  // "E" before "T", each in the order of ids.
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    const std::string_view key = ViewOf(row->key());
    const std::string_view value = ViewOf(row->value());
    if (const auto id = DecodeTopicKey(key)) {
      std::optional<TopicRow> topic = DecodeTopic(key, value);
      if (!topic) return Damaged(directory, fmt::format("the row of topic {}", *id));
      found.push_back({.id = *id, .row = std::move(*topic)});
    } else {
      const std::optional<EndRow> end = DecodeEnd(key, value);
      if (!end || key.size() != EndKey(0).size()) return Damaged(directory, "a topic's end");
      uint64_t of = 0;
      for (const char byte : key.substr(1)) of = of << 8 | static_cast<uint8_t>(byte);
      ends.emplace_back(of, *end);
    }
  }
  if (!row->status().ok()) return Unreadable(directory, row->status());
  auto end = ends.begin();
  for (Found& topic : found) {
    while (end != ends.end() && end->first < topic.id) ++end;
    if (end != ends.end() && end->first == topic.id) topic.end = end->second;
    if (topic.row.floor > topic.end.head) {
      return Damaged(directory, fmt::format("the floor of topic {}", topic.row.name));
    }
  }
  return found;
}

// The rows that only some topics have.
Status ReadExtras(RocksStore& store, const std::string& directory, std::vector<Found>& topics) {
  const std::unique_ptr<rocksdb::Iterator> row(
      store.db().NewIterator(rocksdb::ReadOptions(), store.state()));
  // As the topics, in the order of ids.
  const auto find = [&, topic = topics.begin()](uint64_t id) mutable {
    while (topic != topics.end() && topic->id < id) ++topic;
    return topic != topics.end() && topic->id == id ? &*topic : nullptr;
  };
  auto find_moved = find;
  for (row->Seek(SliceOf(MovedKey(0))); row->Valid(); row->Next()) {
    const std::string_view key = ViewOf(row->key());
    const std::optional<uint64_t> id = DecodeMovedKey(key);
    if (!id) break;
    const std::optional<core::Moved> moved = DecodeMoved(key, ViewOf(row->value()));
    if (!moved) return Damaged(directory, fmt::format("the origin of moved topic {}", *id));
    if (Found* const topic = find_moved(*id)) topic->moved = *moved;
  }
  auto find_ahead = find;
  for (row->Seek(SliceOf(MovedAheadKey(0))); row->Valid(); row->Next()) {
    const std::string_view key = ViewOf(row->key());
    const std::optional<uint64_t> id = DecodeMovedAheadKey(key);
    if (!id) break;
    const std::optional<uint64_t> ahead = DecodeNumber(key, ViewOf(row->value()));
    if (!ahead) return Damaged(directory, fmt::format("the arrival time of moved topic {}", *id));
    if (Found* const topic = find_ahead(*id)) {
      topic->moved_ahead_us = static_cast<int64_t>(*ahead);
    }
  }
  auto find_removed = find;
  for (row->Seek(SliceOf(RemovedKey(0))); row->Valid(); row->Next()) {
    const std::string_view key = ViewOf(row->key());
    const std::optional<uint64_t> id = DecodeRemovedKey(key);
    if (!id) break;
    // Without the row, readers get gaps that may be needless.
    const std::optional<RemovedRow> removed = DecodeRemoved(key, ViewOf(row->value()));
    Found* const topic = find_removed(*id);
    if (removed && topic != nullptr) topic->removed = *removed;
  }
  auto find_sealed = find;
  for (row->Seek(SliceOf(SealedKey(0))); row->Valid(); row->Next()) {
    const std::optional<uint64_t> id = DecodeSealedKey(ViewOf(row->key()));
    if (!id) break;
    if (Found* const topic = find_sealed(*id)) topic->sealed = true;
  }
  return row->status().ok() ? Status() : Unreadable(directory, row->status());
}

Status Write(RocksStore& store, const std::string& directory, rocksdb::WriteBatch& batch) {
  const rocksdb::Status written = store.db().Write(RocksStore::Writing(true), &batch);
  if (written.ok()) return absl::OkStatus();
  return Internal(fmt::format(
      "cannot write to the store in {}: {}; check the disk and the permissions of the directory",
      directory, ErrorText(written)));
}

// The topic's log goes on in a new epoch, behind what is still there of the old one.
void BeginEpoch(Found& topic, const std::function<uint64_t()>& random, observability::Log& lines,
                std::string_view reason) {
  const core::Epoch old = topic.row.epoch;
  // Also if nothing of it is left, for it tells where the new one begins; and the last few without
  // messages, in which consumer groups may have their positions.
  constexpr size_t kEmptyEpochsMax = 8;
  std::vector<PastEpoch>& past = topic.row.past;
  if (past.size() > kEmptyEpochsMax && past.rbegin()[kEmptyEpochsMax].end == topic.end.head) {
    past.erase(past.end() - kEmptyEpochsMax);
  }
  if (topic.end.head != 0) past.push_back({.epoch = old, .end = topic.end.head});
  topic.row.epoch = random();
  lines.Debug("a replay topic starts a new epoch",
              {{"topic", topic.row.name}, {"epoch", topic.row.epoch}, {"reason", reason}});
}

Status ApplyFindings(RocksStore& store, const DiskLogOptions& options, const Findings& findings,
                     std::vector<Found>& topics, observability::Log& lines) {
  const std::string& directory = options.directory;
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  size_t renewed = 0;
  for (Found& topic : topics) {
    // What is here of it was synced, and the rest comes from where it was.
    if (topic.moved.end == kStillArriving) continue;
    const bool async = topic.row.settings.durability == core::Durability::kAsync;
    const bool whole = async ? findings.async_whole : findings.synced_whole;
    const bool may_go_on =
        !options.may_go_on || options.may_go_on(topic.row.name, topic.row.settings);
    if (whole && may_go_on) continue;
    BeginEpoch(topic, options.random, lines,
               whole ? "messages were published without being stored in its log" : findings.reason);
    const std::string key = TopicKey(topic.id);
    batch.Put(store.topics(), key, EncodeTopic(key, topic.row));
    if (!whole) ++renewed;
  }
  if (batch.Count() == 0) return absl::OkStatus();
  if (renewed == 0) return Write(store, directory, batch);
  if (findings.synced_whole) {
    lines.Warn(
        "after an unclean stop, replay topics with durability async start a new epoch; their "
        "readers get RESET",
        {{"directory", directory}, {"reason", findings.reason}, {"topics", renewed}});
  } else {
    lines.Error(
        "acknowledged messages may be missing from the store: its replay topics start a new "
        "epoch, and their readers get RESET",
        {{"directory", directory}, {"reason", findings.reason}, {"topics", renewed}});
  }
  return Write(store, directory, batch);
}

// What retention had removed of a topic when the store stood at this commit, or before.
core::Removed RemovedBefore(const Found& topic, uint64_t sequence) {
  if (topic.row.floor == 0) return {};
  if (topic.removed.floor == topic.row.floor) {
    core::Removed removed = topic.removed.removed;
    removed.since = std::min(removed.since, sequence + 1);
    return removed;
  }
  const core::Removed::Stored end = {topic.end.commit,
                                     static_cast<uint64_t>(topic.end.time_unix_us)};
  // It may have been committed in the store before, which has other sequences.
  if (topic.moved.store != 0 && topic.row.floor <= topic.moved.end) {
    constexpr uint64_t kLatest = std::numeric_limits<uint64_t>::max();
    return {.last = {kLatest, end.time_unix_us}, .since = sequence + 1};
  }
  // Of one that is empty nothing is missing to who has counted its last commit.
  const bool empty = topic.row.floor == topic.end.head;
  return {.last = end, .since = empty ? end.commit : sequence + 1};
}

// `sequence`: where the store stands.
void AddTopics(std::vector<Found> found, uint64_t sequence, core::MessageLog& log,
               DiskTopics& topics) {
  for (Found& one : found) {
    const core::Offset begin =
        std::max(one.row.past.empty() ? 0 : one.row.past.back().end, one.removed.begin);
    auto handle = Ref<const ReplayTopic>::Adopt(
        new ReplayTopic(log, one.row.name, one.row.epoch, one.id, begin));
    handle->SetMoved(one.moved);
    handle->RaiseFloor(one.row.floor, RemovedBefore(one, sequence));
    handle->Commit(one.end.head, one.end.commit);
    auto topic = Ref<DiskTopic>::Adopt(
        new DiskTopic(std::move(handle), one.row.settings.durability, one.row.past));
    topic->end = one.end;
    topic->written = true;
    topic->recalled = one.removed.floor == one.row.floor;
    topic->sealed = one.sealed;
    topic->moved_ahead_us = one.moved_ahead_us;
    if (one.sealed) topic->handle->MoveAway();
    topic->bytes_committed = one.end.bytes;
    topic->floor_bytes = one.row.floor_bytes;
    topic->purged = one.row.floor;
    topic->purged_bytes = one.row.floor_bytes;
    topic->UpdateBytes();
    topics.FindOrAdd(one.row.name, one.row.settings, [&] { return topic; });
  }
}

StatusOr<FormatRow> ReadFormat(RocksStore& store, const std::string& directory) {
  auto value = Get(store, kFormatKey, directory);
  if (!value.ok()) return value.status();
  const std::optional<FormatRow> format = *value ? DecodeFormat(**value) : std::nullopt;
  if (!format) return Damaged(directory, "its row \"format\"");
  if (format->version > kFormatVersion) {
    return DataLoss(
        fmt::format("the store in {} was written by a newer release (format {}, this release "
                    "supports {}); run that release, or give this one a directory of its own",
                    directory, format->version, kFormatVersion));
  }
  return *format;
}

// What stands in it, and its topics.
StatusOr<std::vector<Found>> ReadAll(RocksStore& store, const std::string& directory,
                                     OpenedStore& opened) {
  const auto format = ReadFormat(store, directory);
  if (!format.ok()) return format.status();
  opened.id = format->store;
  const auto sequence = GetNumber(store, kCommitKey, 0, directory);
  if (!sequence.ok()) return sequence.status();
  opened.sequence = *sequence;
  auto times = ReadTimes(store, directory);
  if (!times.ok()) return times.status();
  opened.times = *std::move(times);

  const auto last_topic_id = GetNumber(store, kTopicKey, 0, directory);
  if (!last_topic_id.ok()) return last_topic_id.status();
  opened.last_topic_id = *last_topic_id;

  auto found = ReadTopics(store, directory);
  if (!found.ok()) return found.status();
  for (const Found& topic : *found) {
    opened.last_topic_id = std::max(opened.last_topic_id, topic.id);
    opened.sequence = std::max(opened.sequence, topic.end.commit);
  }
  if (Status read = ReadExtras(store, directory, *found); !read.ok()) return read;
  return found;
}

}  // namespace

uint64_t KeptIn(RocksStore& store, std::string_view name) {
  std::string row;
  const rocksdb::Status got =
      store.db().Get(rocksdb::ReadOptions(), store.state(), SliceOf(name), &row);
  return got.ok() ? DecodeNumber(name, row).value_or(0) : 0;
}

Status MakeStore(const std::string& directory, uint64_t id, observability::Log& lines,
                 RocksStore::Size size) {
  const std::string path = directory + "/db";
  const std::string fresh = path + ".new";
  // Left by a crash in here; nothing was ever served from it.
  RemoveAll(fresh);
  Status made = RocksStore::Create(fresh, id, lines, size);
  if (!made.ok()) return made;
  if (const std::error_code error = Rename(fresh, path)) {
    return Internal(fmt::format(
        "cannot rename {} to {}: {}; check the disk and the permissions of the directory", fresh,
        path, error.message()));
  }
  return SyncFolder(directory);
}

StatusOr<OpenedStore> ReadStore(RocksStore& store, const std::string& directory,
                                core::MessageLog& log, DiskTopics& topics) {
  OpenedStore opened;
  auto found = ReadAll(store, directory, opened);
  if (!found.ok()) return found.status();
  AddTopics(*std::move(found), opened.sequence, log, topics);
  return opened;
}

Status BeginEpochs(RocksStore& store, const std::string& directory, rocksdb::WriteBatch& batch,
                   const std::function<uint64_t()>& random, const Clock& clock,
                   observability::Log& lines) {
  OpenedStore opened;
  auto found = ReadAll(store, directory, opened);
  if (!found.ok()) return found.status();
  for (Found& topic : *found) {
    // The rest of it comes from where it was.
    if (topic.moved.end == kStillArriving) continue;
    BeginEpoch(topic, random, lines, "its shard was recovered from a single replica");
    const std::string key = TopicKey(topic.id);
    batch.Put(store.topics(), key, EncodeTopic(key, topic.row));
  }
  const uint64_t sequence = SequenceAfterLoss(opened.sequence, clock);
  batch.Put(store.state(), SliceOf(kCommitKey), EncodeNumber(kCommitKey, sequence));
  PutLossMark(store, batch, kLostKey, sequence);
  return {};
}

StatusOr<CheckedStore> CheckStore(const std::string& directory, observability::Log& lines) {
  auto rocks = RocksStore::Open(directory + "/db", lines);
  if (!rocks.ok()) return rocks.status();
  OpenedStore opened;
  const auto found = ReadAll(*rocks->store, directory, opened);
  if (!found.ok()) return found.status();
  CheckedStore checked{.topics = found->size(), .id = opened.id, .sequence = opened.sequence};
  rocksdb::ReadOptions options;
  options.readahead_size = 1 << 20;
  const rocksdb::Status read = rocks->store->db().VerifyChecksum(options);
  if (read.IsCorruption()) {
    checked.damage = ErrorText(read);
  } else if (!read.ok()) {
    return Unreadable(directory, read);
  }
  return checked;
}

StatusOr<OpenedStore> OpenStore(const DiskLogOptions& options, core::MessageLog& log,
                                DiskTopics& topics, const Clock& clock, observability::Log& lines) {
  const std::string& directory = options.directory;
  OpenedStore opened;
  auto lock = DirectoryLock::Take(directory);
  if (!lock.ok()) return lock.status();
  opened.lock = std::move(*lock);
  opened.tip_path = directory + "/tip";
  auto tip = TipFile::Read(opened.tip_path);
  if (!tip.ok()) return tip.status();

  const std::string path = directory + "/db";
  struct stat there;
  const bool fresh = stat(path.c_str(), &there) != 0;
  if (fresh && errno != ENOENT) {
    return Internal(
        fmt::format("cannot read {}: {}; check the disk and the permissions of the directory", path,
                    std::strerror(errno)));
  }
  if (fresh) {
    if (*tip && (*tip)->sequence != 0) {
      lines.Error("the store is missing, but its tip file exists; creating an empty store",
                  {{"directory", directory}, {"tip", (*tip)->sequence}});
    }
    Status made = MakeStore(directory, RandomId(), lines, RocksStore::Size::kOnlyOne);
    if (!made.ok()) return made;
  }
  SpaceWatch::MakeRoom(directory, options.free_min);
  auto rocks = RocksStore::Open(path, lines);
  if (!rocks.ok()) return rocks.status();
  opened.rocks = std::move(rocks->store);
  RocksStore& store = *opened.rocks;

  auto found = ReadAll(store, directory, opened);
  if (!found.ok()) return found.status();
  const auto sequence = GetNumber(store, kCommitKey, 0, directory);
  if (!sequence.ok()) return sequence.status();
  Evidence evidence{.store = opened.id, .sequence = *sequence, .cut = rocks->cut, .tip = *tip};
  evidence.is_copy = options.is_copy;
  evidence.visible = VisibleFile::Read(options.runtime_directory, opened.id);
  const Findings findings = Judge(evidence);
  Status applied = ApplyFindings(store, options, findings, *found, lines);
  if (!applied.ok()) return applied;
  // Messages of a backup are as old as they were when it was made.
  if (!findings.synced_whole && opened.times.clock) opened.times.clock->boot = 0;
  // Sequences that were given out and lost are not given again.
  if (*tip && (*tip)->store == opened.id) {
    opened.sequence = std::max(opened.sequence, (*tip)->sequence);
  }
  if (evidence.visible) opened.sequence = std::max(opened.sequence, evidence.visible->sequence);
  // Nor those of which nobody can say how many there were: to a reader that counts from one of them
  // (`others_after`), what is committed from now on has to be new.
  const bool has_lost = !findings.async_whole && !fresh;
  if (has_lost) opened.sequence = SequenceAfterLoss(opened.sequence, clock);
  if (opened.sequence != *sequence) {
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    const std::string_view mark = findings.synced_whole ? kLostAsyncKey : kLostKey;
    if (has_lost) PutLossMark(store, batch, mark, opened.sequence);
    batch.Put(store.state(), SliceOf(kCommitKey), EncodeNumber(kCommitKey, opened.sequence));
    Status written = Write(store, directory, batch);
    if (!written.ok()) return written;
  }
  AddTopics(std::move(*found), opened.sequence, log, topics);

  CheckPaths();
  auto file = TipFile::Open(opened.tip_path, *tip ? (*tip)->number : 0);
  if (!file.ok()) return file.status();
  opened.tip = std::move(*file);
  // Both slots, so that no old one is left that would hold against another store. From now on the
  // end is not clean.
  for (int slot = 0; slot < 2; ++slot) {
    Status written = opened.tip->Write(opened.id, opened.sequence, /*clean=*/false);
    if (!written.ok()) return written;
  }
  Status synced = SyncFolder(directory);
  if (!synced.ok()) return synced;
  opened.visible = VisibleFile::Make(options.runtime_directory, opened.id,
                                     {.sequence = opened.sequence, .synced = opened.sequence});
  return opened;
}

}  // namespace belfry::store
