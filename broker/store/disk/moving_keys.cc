// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/moving_keys.h"

#include <rocksdb/metadata.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "broker/store/disk/moving_rows.h"

namespace belfry::store {
namespace {

// The log's head when a pass began, and the highest number of a table file at that time.
struct PassStart {
  core::Offset head = 0;
  uint64_t file = 0;
};

struct Progress {
  // File numbers have a meaning only for the MovingAround::life that has read them.
  static Progress Decode(std::string_view bytes, uint64_t life) {
    BytesReader reader(bytes);
    const bool is_own = reader.Take<uint64_t>() == life;
    Progress progress;
    for (PassStart* const pass : {&progress.finished, &progress.current}) {
      *pass = {reader.Take<uint64_t>(), reader.Take<uint64_t>()};
      if (!is_own) pass->file = 0;
    }
    if (reader.good()) progress.next = reader.rest();
    return progress;
  }
  std::string Encode(uint64_t life) const {
    std::string bytes;
    for (const uint64_t number : {life, finished.head, finished.file, current.head, current.file}) {
      PutNumber(bytes, number);
    }
    return bytes + next;
  }

  PassStart finished{};
  PassStart current{};
  // Where the current pass goes on, after the prefix of the keys.
  std::string next{};
};

uint64_t LastFileOf(RocksStore& store) {
  rocksdb::ColumnFamilyMetaData family;
  store.db().GetColumnFamilyMetaData(store.producers(), &family);
  uint64_t last = 0;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      last = std::max(last, file.file_number);
  }
  return last;
}

// Continues the current pass. An error means that some keys cannot be read.
rocksdb::Status ExportPass(const MovingAround& around, uint64_t topic, size_t bytes_max,
                           Progress& progress, std::string& rows) {
  const PassStart since = progress.finished;
  const auto [prefix, end] = IdempotencyRowKeys(topic);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options = CheckedReads();
  options.fill_cache = false;
  options.iterate_upper_bound = &bound;
  options.table_filter = [since](const rocksdb::TableProperties& table) {
    return since.file == 0 || table.orig_file_number == 0 || table.orig_file_number > since.file;
  };
  const int64_t expired_us = around.times.NowMicros() - kIdempotencyWindow.count();
  const std::unique_ptr<rocksdb::Iterator> at(
      around.store.db().NewIterator(options, around.store.producers()));
  for (at->Seek(prefix + progress.next); at->Valid(); at->Next()) {
    const std::string_view key = ViewOf(at->key());
    if (rows.size() >= bytes_max) {
      progress.next = key.substr(prefix.size());
      return {};
    }
    const std::optional<IdempotencyRow> row = DecodeIdempotency(key, ViewOf(at->value()));
    if (!row) return rocksdb::Status::Corruption("an idempotency key");
    if (row->first.offset < since.head || row->time_unix_us < expired_us) continue;
    PutRow(rows, MovingRow::kProducer, key, ViewOf(at->value()));
  }
  progress = {.finished = progress.current};
  return at->status();
}

}  // namespace

StatusOr<bool> ExportKeys(const MovingAround& around, const DiskTopic& topic, core::Offset head,
                          size_t bytes_max, MovingPlace& place, std::string& rows) {
  Progress progress = Progress::Decode(place.copied_keys, around.life);
  const bool is_last = topic.handle->moved_away();
  while (progress.finished.head < head && rows.size() < bytes_max) {
    if (progress.next.empty()) {
      // The pass sees all that is written now, so a key that it misses goes into a later file.
      progress.current = {head, is_last ? 0 : LastFileOf(around.store)};
    }
    const rocksdb::Status read = ExportPass(around, topic.id(), bytes_max, progress, rows);
    if (read.ok()) continue;
    if (!place.skip_damaged) return Internal(ErrorText(read));
    progress = {.finished = {head}};
  }
  place.copied_keys = progress.Encode(around.life);
  PutRow(rows, MovingRow::kCopiedKeys, {}, place.copied_keys);
  return progress.finished.head >= head;
}

}  // namespace belfry::store
