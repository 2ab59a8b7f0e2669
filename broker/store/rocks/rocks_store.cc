// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/rocks_store.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>
#include <rocksdb/write_buffer_manager.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <charconv>
#include <cstdarg>
#include <filesystem>
#include <memory>
#include <utility>

#include "broker/store/rocks/no_recycled_logs.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/table_check.h"

namespace belfry::store {
namespace {

constexpr int kMemtables = 3;
// What has to be read again at a start; well under a second's worth.
constexpr uint64_t kLogBytesMax = 128 << 20;
constexpr uint64_t kTableBytes = 64 << 20;
constexpr uint64_t kMemtableBytesMin = 8 << 20;
constexpr uint64_t kTableBytesMin = 4 << 20;
// RocksDB stops writes at 36 tables that wait to be merged. On a disk without room for that it
// would stop for good, and nothing could be deleted any more; that it slows writes down from 20 on
// stays.
constexpr int kWaitingTablesMax = 1000;

// RocksDB's own log goes where ours goes, its warnings alone; it makes no file.
class LogBridge final : public rocksdb::Logger {
 public:
  explicit LogBridge(observability::Log& log)
      : rocksdb::Logger(rocksdb::InfoLogLevel::WARN_LEVEL), log_(log) {}

  using rocksdb::Logger::Logv;
  void Logv(const rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level < rocksdb::InfoLogLevel::WARN_LEVEL || level == rocksdb::InfoLogLevel::HEADER_LEVEL) {
      return;
    }
    char text[512];
    std::vsnprintf(text, sizeof text, format, arguments);
    // Said each second while a merge waits for room (merge_room.h).
    const bool waits =
        std::string_view(text).find("Compaction too large") != std::string_view::npos;
    if (level >= rocksdb::InfoLogLevel::ERROR_LEVEL && !waits) {
      log_.Warn("rocksdb", {{"text", PinnedDirectory::WithNames(text)}});
    } else {
      log_.Debug("rocksdb", {{"text", PinnedDirectory::WithNames(text)}});
    }
  }
  void Logv(const char*, va_list) override {}

 private:
  observability::Log& log_;
};

core::MemoryPools& PoolsOfProcess() {
  static core::MemoryPools pools(/*limit=*/0);
  return pools;
}

// On small disks smaller ones. What is merged at once, some four memtables with the first level or
// eleven tables, then finds room beneath what appends leave free (5 %, or 256 MiB).
struct Sizes {
  Sizes(uint64_t disk, uint64_t stores)
      : memtable(std::min<uint64_t>(
            std::max(disk / 64, kMemtableBytesMin),
            stores == 1 ? PoolsOfProcess().memtable : PoolsOfProcess().replica_memtable)),
        table(std::clamp(disk / 512, kTableBytesMin, kTableBytes)),
        cache(PoolsOfProcess().block_cache / stores),
        log(kLogBytesMax / stores) {}
  const uint64_t memtable;
  const uint64_t table;
  const size_t cache;
  const uint64_t log;
};

// None, but in simulations.
RocksStore::Adapt& AdaptOfEach() {
  static RocksStore::Adapt adapt;
  return adapt;
}

// Returns the path for RocksDB. A simulation's file system knows its files by their names.
std::string Pin(const std::string& directory, std::optional<PinnedDirectory>& pin) {
  if (AdaptOfEach()) return directory;
  pin.emplace(directory);
  // The pinned directory must not be the replacement.
  CheckPaths();
  return pin->path();
}

// What is not in tables yet, of all stores that are many. One that is written to may have nearly
// all.
std::shared_ptr<rocksdb::WriteBufferManager> MemoryOfMany() {
  static const auto memory =
      std::make_shared<rocksdb::WriteBufferManager>(PoolsOfProcess().replica_memtables);
  return memory;
}

rocksdb::DBOptions DatabaseOptions(observability::Log& log, const Sizes& sizes, bool create,
                                   bool up_to_damage) {
  rocksdb::DBOptions options;
  options.create_if_missing = create;
  options.error_if_exists = create;
  options.paranoid_checks = true;
  options.wal_recovery_mode = up_to_damage
                                  ? rocksdb::WALRecoveryMode::kPointInTimeRecovery
                                  : rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // RocksDB 7.8 can miss a log that it has deleted itself, if it recorded a sync of that log after
  // the flush that made it useless, and in a new manifest. With several families it cannot come to
  // that: their flush records the closed logs before it begins.
  options.track_and_verify_wals_in_manifest = !up_to_damage;
  options.verify_sst_unique_id_in_manifest = true;
  // All families reach the disk together: damage of the log then never leaves them apart.
  options.atomic_flush = true;
  options.max_total_wal_size = sizes.log;
  options.recycle_log_file_num = 0;
  options.info_log = std::make_shared<LogBridge>(log);
  options.info_log_level = rocksdb::InfoLogLevel::WARN_LEVEL;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.max_background_jobs = 2;
  // Written out evenly, so that a sync of the log does not stand behind a table's megabytes.
  options.bytes_per_sync = 1 << 20;
  options.keep_log_file_num = 1;
  options.max_open_files = 512;
  options.avoid_unnecessary_blocking_io = true;
#if ROCKSDB_MAJOR < 10
  // Belfry never reads the OPTIONS file, so a store on a nearly full disk can open without it.
  options.fail_if_options_file_error = false;
#endif
  return options;
}

rocksdb::ColumnFamilyOptions FamilyOptions(const std::shared_ptr<rocksdb::Cache>& cache,
                                           const Sizes& sizes, bool batches) {
  rocksdb::ColumnFamilyOptions options;
  options.write_buffer_size = sizes.memtable;
  // So much is taken at once, by each family of each store.
  if (!batches) options.arena_block_size = 64 << 10;
  options.max_write_buffer_number = kMemtables;
  options.paranoid_file_checks = true;
  options.compression = rocksdb::kLZ4Compression;
  options.target_file_size_base = sizes.table;
  // Each merge of level 0 rewrites this level, so it shrinks with the memtables.
  options.max_bytes_for_level_base = std::min(4 * sizes.table, 8 * sizes.memtable);
  options.level0_stop_writes_trigger = kWaitingTablesMax;
  options.level_compaction_dynamic_level_bytes = true;
  rocksdb::BlockBasedTableOptions table;
  table.checksum = rocksdb::kXXH3;
  // Not the newer default: a build with RocksDB 7.8 must read what any other has written.
  table.format_version = 5;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // Batches are read whole and one behind the other; rows one by one.
  table.block_size = batches ? 32 << 10 : 4 << 10;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

// For a family in which most lookups miss.
rocksdb::ColumnFamilyOptions WithFilters(rocksdb::ColumnFamilyOptions options) {
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(/*bits_per_key=*/10));
  // In parts, because the filter of a whole table may be larger than the cache.
  table.partition_filters = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

// Each change of a value looks up its key. Filters save the search of memtables and tables that
// lack the key. Tables of level 0 are not compressed: most of their bytes are rows of the journal
// (recent_values.h) that the first merge drops.
//
// Insert hints (memtable_insert_with_hint_prefix_extractor) must stay off: with them, RocksDB 7.8
// aborts after the values of a topic were deleted as a range.
rocksdb::ColumnFamilyOptions ForValues(rocksdb::ColumnFamilyOptions options) {
  options.compression_per_level = {rocksdb::kNoCompression, options.compression};
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = 0.01;
  return WithFilters(std::move(options));
}

// RocksDB 7.8 writes and parses its OPTIONS file once for each family that DB::Open creates, which
// would be most of the work. CreateColumnFamilies does so once for all.
rocksdb::Status CreateDatabase(const rocksdb::DBOptions& options, const std::string& path,
                               const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                               std::vector<rocksdb::ColumnFamilyHandle*>* handles,
                               std::unique_ptr<rocksdb::DB>* db) {
  rocksdb::Status status = OpenDatabase(options, path, {families.front()}, handles, db);
  if (!status.ok()) return status;
  std::vector<rocksdb::ColumnFamilyHandle*> others;
  status = (*db)->CreateColumnFamilies({families.begin() + 1, families.end()}, &others);
  handles->insert(handles->end(), others.begin(), others.end());
  return status;
}

bool HasPendingFlush(rocksdb::DB& db) {
  uint64_t memtables = 0;
  db.GetAggregatedIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &memtables);
  return memtables != 0;
}

// The default family is empty, so flushing it only returns the error that has stopped RocksDB.
rocksdb::Status BackgroundError(rocksdb::DB& db) {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  return db.Flush(options);
}

}  // namespace

rocksdb::ReadOptions CheckedReads(const rocksdb::Snapshot* snapshot) {
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  options.total_order_seek = true;
  options.snapshot = snapshot;
  return options;
}

rocksdb::Status OpenDatabase(const rocksdb::DBOptions& options, const std::string& path,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                             std::vector<rocksdb::ColumnFamilyHandle*>* handles,
                             std::unique_ptr<rocksdb::DB>* db) {
#if ROCKSDB_MAJOR >= 10
  return rocksdb::DB::Open(options, path, families, handles, db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(options, path, families, handles, &opened);
  db->reset(opened);
  return status;
#endif
}

RocksStore::~RocksStore() {
  for (rocksdb::ColumnFamilyHandle* family : families_) db_->DestroyColumnFamilyHandle(family);
}

uint64_t RocksStore::BytesInMemory() {
  uint64_t bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes);
  return bytes;
}

uint64_t RocksStore::WaitingTables() {
  std::string number;
  uint64_t tables = 0;
  db_->GetProperty(batches(), rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &number);
  std::from_chars(number.data(), number.data() + number.size(), tables);
  return tables;
}

rocksdb::Status RocksStore::Flush() {
  if (tables_->has_run_out()) {
    // An idle store has no write that would resume it.
    if (tables_->AwaitAfter(BackgroundError(*db_))) ResumeIfThereIsRoom();
    // RocksDB 7.8 queues a flush even while it is stopped. If Resume then runs out of space, the
    // queued flush never releases its memtables, and every later Resume waits for them forever.
    if (rocksdb::Status error = BackgroundError(*db_); !error.ok()) return error;
  }
  rocksdb::FlushOptions options;
  // Rather than wait until tables are merged, for which there may be no room.
  options.allow_write_stall = true;
  const rocksdb::SequenceNumber last_write = db_->GetLatestSequenceNumber();
  rocksdb::Status flushed = db_->Flush(options, {batches(), topics(), producers(), state()});
  // After DB::Resume, RocksDB 7.8 only starts each flush and reports success, because it never
  // clears ErrorHandler::is_db_stopped_.
  while (flushed.ok() && tables_->has_run_out() && HasPendingFlush(*db_) &&
         !tables_->AwaitFlushOf(last_write)) {
    flushed = BackgroundError(*db_);
  }
  return flushed;
}

rocksdb::Status RocksStore::WriteUnlogged(rocksdb::WriteBatch& batch,
                                          const std::function<bool()>& patient) {
  rocksdb::WriteOptions options = Writing(/*sync=*/false);
  options.disableWAL = true;
  return Write(options, batch, patient);
}

rocksdb::Status RocksStore::Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch& batch,
                                  const std::function<bool()>& patient) {
  while (true) {
    rocksdb::Status written = db_->Write(options, &batch);
    if (written.ok() || !tables_->AwaitAfter(written) || !patient()) return written;
    ResumeIfThereIsRoom();
  }
}

std::function<bool()> RocksStore::ForAWhile() {
  constexpr Duration kWhile = std::chrono::seconds(12);
  return [until = SystemClock().Now() + kWhile] { return SystemClock().Now() < until; };
}

// RocksDB 7.8 can lose track of a queued flush if the flush before it fails during Resume. Every
// later Resume then waits forever, so Resume must begin only when its flushes are likely to fit.
void RocksStore::ResumeIfThereIsRoom() {
  const auto may_resume = [this] {
    std::error_code unknown;
    const std::filesystem::space_info disk = std::filesystem::space(db_->GetName(), unknown);
    // Resume puts all rows in memory into tables first. Another thread may have done that.
    return !unknown && disk.available >= BytesInMemory() && !BackgroundError(*db_).ok();
  };
  // One thread at a time, because the pause below would hold up the flush of another's Resume.
  if (is_resuming_.exchange(true)) return;
  const absl::Cleanup resumed = [this] { is_resuming_ = false; };
  if (!may_resume()) return;
  // Resume would wait for a failed flush, which holds its thread for a second. The disk may fill
  // again meanwhile, so wait here and look again.
  db_->PauseBackgroundWork().PermitUncheckedError();
  db_->ContinueBackgroundWork().PermitUncheckedError();
  if (!may_resume()) return;
  const std::shared_ptr<rocksdb::Logger> log = db_->GetDBOptions().info_log;
  rocksdb::Error(log,
                 "recovering from a full disk; publishes are refused until the recovery has ended, "
                 "so restart the broker if that is not logged within a minute");
  // If it fails, the next write is refused again.
  rocksdb::Error(log, "the recovery has ended: %s", db_->Resume().ToString().c_str());
}

Status RocksStore::CopyTo(const std::string& path) {
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status copied = rocksdb::Checkpoint::Create(db_.get(), &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  // What is in memory goes into tables first, so that no log need be copied while it grows. The
  // checkpoint's own flush would wait until tables are merged.
  if (copied.ok()) copied = Flush();
  const std::filesystem::path name = path;
  std::optional<PinnedDirectory> parent;
  const std::string target = Pin(name.parent_path(), parent) / name.filename();
  if (copied.ok()) copied = checkpoint->CreateCheckpoint(target, /*log_size_for_flush=*/UINT64_MAX);
  if (copied.ok()) return {};
  return FailedPrecondition(
      fmt::format("cannot copy the store to {}: {}", path, ErrorText(copied)));
}

void RocksStore::MergeOldest() {
  rocksdb::ColumnFamilyMetaData family;
  db_->GetColumnFamilyMetaData(batches(), &family);
  const std::vector<rocksdb::SstFileMetaData>& waiting = family.levels.front().files;
  uint64_t level = 0;
  if (waiting.empty() ||
      !db_->GetIntProperty(batches(), rocksdb::DB::Properties::kBaseLevel, &level)) {
    return;
  }
  rocksdb::CompactionOptions options;
  // As the family has it.
  options.compression = rocksdb::kDisableCompressionOption;
  options.output_file_size_limit = db_->GetOptions(batches()).target_file_size_base;
  // One that does not fit, or is being merged already, is left as it is.
  db_->CompactFiles(options, batches(), {waiting.back().name}, static_cast<int>(level))
      .PermitUncheckedError();
}

uint64_t RocksStore::BufferBytes() {
  uint64_t bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kSizeAllMemTables, &bytes);
  return bytes + cache_->GetUsage();
}

void RocksStore::LimitMemory(const core::MemoryPools& pools) { PoolsOfProcess() = pools; }

size_t RocksStore::MemtableBytesOfMany() { return MemoryOfMany()->memory_usage(); }

size_t RocksStore::FlushingBytesOfMany() {
  const size_t all = MemtableBytesOfMany();
  return all - std::min(all, MemoryOfMany()->mutable_memtable_memory_usage());
}

void RocksStore::AdaptEach(Adapt adapt) { AdaptOfEach() = std::move(adapt); }

rocksdb::WriteBatch RocksStore::NewBatch(size_t bytes) {
  return rocksdb::WriteBatch(bytes, /*max_bytes=*/0, /*protection_bytes_per_key=*/8,
                             /*default_cf_ts_sz=*/0);
}

rocksdb::WriteOptions RocksStore::Writing(bool sync) {
  rocksdb::WriteOptions options;
  options.sync = sync;
  options.protection_bytes_per_key = 8;
  return options;
}

StatusOr<std::unique_ptr<RocksStore>> RocksStore::TryOpen(const std::string& path, Size size,
                                                          bool create, bool up_to_damage,
                                                          observability::Log& log) {
  if (Status status = CheckTables(path); !status.ok()) return status;
  std::error_code error;
  const std::filesystem::space_info disk = std::filesystem::space(path, error);
  const Sizes sizes(error ? UINT64_MAX : disk.capacity,
                    size == Size::kOnlyOne ? 1 : kStoresPerNode);
  const auto cache = rocksdb::NewLRUCache(sizes.cache);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.emplace_back(rocksdb::kDefaultColumnFamilyName, FamilyOptions(cache, sizes, false));
  families.emplace_back("batches", FamilyOptions(cache, sizes, true));
  families.emplace_back("topics", FamilyOptions(cache, sizes, false));
  families.emplace_back("producers", WithFilters(FamilyOptions(cache, sizes, false)));
  families.emplace_back("state", ForValues(FamilyOptions(cache, sizes, false)));
  std::unique_ptr<RocksStore> store(new RocksStore());
  store->cache_ = cache;
  store->merges_ = MergeRoom::Make();
  store->merges_->Allow(error ? 0 : disk.available / 2);
  rocksdb::DBOptions options = DatabaseOptions(log, sizes, create, up_to_damage);
  store->merges_->GiveTo(options);
  if (size == Size::kOneOfMany) options.write_buffer_manager = MemoryOfMany();
  store->tables_ = std::make_shared<RoomForTables>();
  options.listeners.push_back(store->tables_);
  if (const Adapt& adapt = AdaptOfEach()) adapt(*store, options);
  store->env_ = WithoutRecycledLogs(options.env);
  options.env = store->env_.get();
  const auto open = create ? CreateDatabase : OpenDatabase;
  const rocksdb::Status opened =
      open(options, Pin(path, store->directory_), families, &store->families_, &store->db_);
  if (opened.IsNoSpace()) return Unavailable(ErrorText(opened));
  if (opened.IsCorruption()) return MakeStatus(StatusCode::kDataLoss, ErrorText(opened));
  // The disk fails, or the file is not ours to read; one that is missing is damage.
  if (opened.IsIOError() && !opened.IsPathNotFound()) return FailedPrecondition(ErrorText(opened));
  if (!opened.ok()) return Internal(ErrorText(opened));
  return store;
}

Status RocksStore::Create(const std::string& path, uint64_t store_id, observability::Log& log,
                          Size size) {
  // RocksDB makes it too, with a warning; where it cannot be made, RocksDB says why.
  std::error_code error;
  std::filesystem::create_directory(path, error);
  auto store = TryOpen(path, size, /*create=*/true, /*up_to_damage=*/false, log);
  if (!store.ok()) {
    return Internal(fmt::format(
        "cannot create a store at {}: {}; check the disk and the permissions of the directory",
        path, MessageOf(store.status())));
  }
  rocksdb::WriteBatch batch = NewBatch(0);
  batch.Put((*store)->state(), SliceOf(kFormatKey),
            EncodeFormat({.version = kFormatWithoutValues, .store = store_id}));
  batch.Put((*store)->state(), SliceOf(kCommitKey), EncodeNumber(kCommitKey, 0));
  rocksdb::Status written = (*store)->db().Write(Writing(true), &batch);
  // As tables, so that the loss of a log file alone never takes away what the store is.
  rocksdb::FlushOptions flush;
  if (written.ok()) {
    written = (*store)->db().Flush(
        flush, {(*store)->batches(), (*store)->topics(), (*store)->producers(), (*store)->state()});
  }
  if (written.ok()) return absl::OkStatus();
  return Internal(
      fmt::format("cannot write to {}: {}; check the disk and the permissions of the directory",
                  path, ErrorText(written)));
}

void RocksStore::RaiseFormat(rocksdb::WriteBatch& batch) {
  std::string row;
  if (!db_->Get(rocksdb::ReadOptions(), state(), SliceOf(kFormatKey), &row).ok()) return;
  std::optional<FormatRow> format = DecodeFormat(row);
  if (!format || format->version >= kFormatVersion) return;
  format->version = kFormatVersion;
  batch.Put(state(), SliceOf(kFormatKey), EncodeFormat(*format));
}

StatusOr<RocksStore::Opened> RocksStore::Open(const std::string& path, observability::Log& log,
                                              Size size) {
  auto store = TryOpen(path, size, /*create=*/false, /*up_to_damage=*/false, log);
  if (store.ok()) return Opened{.store = std::move(*store)};
  const std::string first = MessageOf(store.status());
  if (store.status().code() == StatusCode::kUnavailable) {
    return Unavailable(
        fmt::format("the disk of the store in {} is full: {}; free space there", path, first));
  }
  if (store.status().code() == StatusCode::kFailedPrecondition) {
    return FailedPrecondition(fmt::format(
        "cannot open the store in {}: {}; check the disk and the permissions of the directory",
        path, first));
  }
  if (store.status().code() == StatusCode::kDataLoss) {
    auto cut = TryOpen(path, size, /*create=*/false, /*up_to_damage=*/true, log);
    if (cut.ok()) {
      log.Error(
          "the store's write-ahead log was damaged or incomplete; everything after the damage is "
          "lost, and all replay topics of the store start a new epoch",
          {{"directory", path}, {"damage", first}});
      return Opened{.store = std::move(*cut), .cut = true};
    }
  }
  // Of damage and of whatever RocksDB says in other words: a second start would find the same.
  return DataLoss(fmt::format(
      "the store in {} cannot be opened: {}; nothing was changed: restore the missing or damaged "
      "files from a backup, or move the directory aside to start with an empty store",
      path, first));
}

}  // namespace belfry::store
