// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/rocks_store.h"

#include <gtest/gtest.h>
#include <rocksdb/listener.h>
#include <rocksdb/utilities/options_util.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "broker/store/rocks/table_check.h"
#include "tests/support/disk_filler.h"
#include "tests/support/log_lines.h"
#include "tests/support/temp_folder.h"
#include "tests/unit/broker/store/tmpfs_mount.h"

namespace belfry::store {
namespace {

class RocksStoreTest : public testing::Test {
 protected:
  RocksStoreTest() { EXPECT_TRUE(RocksStore::Create(path_, 7, log_).ok()); }
  static constexpr uint64_t kTables = 8;  // Four are enough for RocksDB to merge them.
  static void WriteTables(RocksStore& store) {
    for (uint64_t i = 0; i < kTables; ++i) {
      ASSERT_TRUE(store.db().Put({}, store.batches(), "key", std::to_string(i)).ok());
      store.Flush();
    }
  }
  static void ExpectMerged(RocksStore& store) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    const auto merged = [&] { return store.WaitingTables() < 4 && store.merges().owed() == 0; };
    while (!merged() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    EXPECT_TRUE(merged()) << store.WaitingTables() << " tables wait";
  }

  test::TempFolder folder_;
  const std::string path_ = folder_.Path("db");
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kDebug, observability::LogFormat::kText,
                          lines_.Writer()};
};

TEST_F(RocksStoreTest, ItsFilesStayInTheDirectoryThatItOpened) {
  const auto opened = RocksStore::Open(path_, log_);
  ASSERT_TRUE(opened.ok());
  EXPECT_EQ(PinnedDirectory::FindReplaced(), std::nullopt);
  std::filesystem::rename(path_, folder_.Path("aside"));
  std::filesystem::create_directory(path_);
  WriteTables(*opened->store);
  ExpectMerged(*opened->store);
  EXPECT_TRUE(std::filesystem::is_empty(path_));
  EXPECT_EQ(PinnedDirectory::FindReplaced(), path_);
}

TEST_F(RocksStoreTest, TablesAreMergedOnceThereIsRoom) {
  const auto opened = RocksStore::Open(path_, log_);
  ASSERT_TRUE(opened.ok());
  RocksStore& store = *opened->store;
  store.merges().Watch();
  store.merges().Allow(0);
  const uint64_t before = store.WaitingTables();
  WriteTables(store);
  EXPECT_EQ(store.WaitingTables(), before + kTables);
  store.merges().Allow(1 << 30);
  ExpectMerged(store);
}

// This happens on a follower whose disk was full when it last led the shard.
TEST_F(RocksStoreTest, TablesAreMergedWithoutASpaceWatcher) {
  const auto opened = RocksStore::Open(path_, log_);
  ASSERT_TRUE(opened.ok());
  opened->store->merges().Allow(0);
  WriteTables(*opened->store);
  ExpectMerged(*opened->store);
}

TEST_F(RocksStoreTest, ACheckpointDoesNotWaitForMergesThatHaveNoRoom) {
  const auto opened = RocksStore::Open(path_, log_);
  ASSERT_TRUE(opened.ok());
  RocksStore& store = *opened->store;
  store.merges().Watch();
  store.merges().Allow(0);
  // RocksDB throttles writes once 20 tables are waiting.
  while (store.WaitingTables() < 20) WriteTables(store);
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  batch.Put(store.batches(), "key", "last");
  ASSERT_TRUE(store.WriteUnlogged(batch, RocksStore::ForAWhile()).ok());

  auto copied = std::async(std::launch::async, [&] { return store.CopyTo(folder_.Path("copy")); });
  EXPECT_EQ(copied.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  store.merges().Allow(1 << 30);
  ASSERT_EQ(copied.get(), Status());
  const auto copy = RocksStore::Open(folder_.Path("copy"), log_);
  ASSERT_TRUE(copy.ok()) << copy.status();
  std::string value;
  EXPECT_TRUE(copy->store->db().Get({}, copy->store->batches(), "key", &value).ok());
  EXPECT_EQ(value, "last");
}

// Once armed, fills the disk for the duration of one flush.
class FillDuringFlush : public rocksdb::EventListener {
 public:
  explicit FillDuringFlush(const test::DiskFiller& filler) : filler_(filler) {}
  void Arm(std::function<void()> during_flush = {}) {
    during_flush_ = std::move(during_flush);
    armed_ = true;
  }
  bool has_failed_a_flush() const { return has_failed_a_flush_; }
  int errors() const { return errors_; }

  // RocksDB deletes stray tables a second after a failed flush. This one then fills the disk.
  static constexpr char kStrayTable[] = "/000001.sst";
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& table) override {
    if (table.file_path.ends_with(kStrayTable)) filler_.FillUpTo(0);
  }

  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    if (!armed_) return;
    if (during_flush_) std::exchange(during_flush_, nullptr)();
    filler_.FillUpTo(0);
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status*) override {
    ++errors_;
    if (!armed_.exchange(false)) return;
    filler_.Remove();
    has_failed_a_flush_ = true;
  }

 private:
  const test::DiskFiller& filler_;
  std::function<void()> during_flush_;
  std::atomic<bool> armed_ = false;
  std::atomic<int> errors_ = 0;
  std::atomic<bool> has_failed_a_flush_ = false;
};

class RocksStoreOnSmallDiskTest : public RocksStoreTest {
 protected:
  void SetUp() override {
    ASSERT_TRUE(disk_.mounted());
    ASSERT_TRUE(RocksStore::Create(store_path_, 7, log_).ok());
    RocksStore::AdaptEach([this](RocksStore&, rocksdb::DBOptions& options) {
      // RocksDB 9 frees the room that it has reserved for a log when a flush begins, and the table
      // would fit in there.
      options.allow_fallocate = false;
      options.listeners.push_back(fill_during_flush_);
    });
    auto opened = RocksStore::Open(store_path_, log_);
    RocksStore::AdaptEach({});
    ASSERT_TRUE(opened.ok());
    store_ = std::move(opened->store);
  }
  static std::string IncompressibleValue() {
    std::minstd_rand random;
    std::string value(500'000, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    return value;
  }
  rocksdb::Status WriteUnlogged(const std::string& key) {
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    batch.Put(store_->batches(), key, IncompressibleValue());
    return store_->WriteUnlogged(batch, [] { return true; });
  }

  const TmpfsMount disk_{"64m"};
  const test::DiskFiller filler_{disk_.path() + "/filler"};
  const std::shared_ptr<FillDuringFlush> fill_during_flush_ =
      std::make_shared<FillDuringFlush>(filler_);
  const std::string store_path_ = disk_.path() + "/db";
  std::unique_ptr<RocksStore> store_;
};

TEST_F(RocksStoreOnSmallDiskTest, AWriteWaitsWhileAFlushIsOutOfSpace) {
  RocksStore& store = *store_;
  const auto write = [&](const std::string& key, const std::string& value) {
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    batch.Put(store.batches(), key, value);
    return store.Write(/*sync=*/true, batch, [] { return true; });
  };
  const std::string value = IncompressibleValue();
  ASSERT_TRUE(write("before", value).ok());
  filler_.FillUpTo(0);
  const rocksdb::Status flushed = store.Flush();
  const rocksdb::Status refused = store.db().Put({}, store.batches(), "now", "");
  ASSERT_TRUE(refused.IsNoSpace()) << refused.ToString() << ", after " << flushed.ToString();
  std::thread frees([&] { filler_.Remove(); });
  EXPECT_TRUE(write("after", "x").ok());
  frees.join();
  store_.reset();
  const auto opened = RocksStore::Open(store_path_, log_);
  ASSERT_TRUE(opened.ok());
  std::string read;
  rocksdb::DB& db = opened->store->db();
  EXPECT_TRUE(db.Get({}, opened->store->batches(), "before", &read).ok());
  EXPECT_EQ(read, value);
  EXPECT_TRUE(db.Get({}, opened->store->batches(), "after", &read).ok());
}

// Replicas have no write-ahead log, so Raft log compaction, snapshots and backups rely on Flush.
TEST_F(RocksStoreOnSmallDiskTest, AFlushReportsItsResultAfterAnEarlierFlushRanOutOfSpace) {
  RocksStore& store = *store_;
  for (const char* key : {"first", "second"}) {
    ASSERT_TRUE(WriteUnlogged(key).ok());
    filler_.FillUpTo(0);
    EXPECT_TRUE(store.Flush().IsNoSpace()) << key;
    filler_.Remove();
  }

  ASSERT_TRUE(WriteUnlogged("last").ok());
  ASSERT_EQ(store.CopyTo(disk_.path() + "/copy"), Status());
  const auto copy = RocksStore::Open(disk_.path() + "/copy", log_);
  ASSERT_TRUE(copy.ok()) << copy.status();
  for (const char* key : {"first", "second", "last"}) {
    std::string value;
    EXPECT_TRUE(copy->store->db().Get({}, copy->store->batches(), key, &value).ok()) << key;
  }
}

TEST_F(RocksStoreOnSmallDiskTest, ACheckpointSucceedsOnceThereIsSpaceWithoutAnotherWrite) {
  for (const std::string key : {"first", "second"}) {
    SCOPED_TRACE(key);
    const std::string path = disk_.path() + "/" + key;
    ASSERT_TRUE(WriteUnlogged(key).ok());
    filler_.FillUpTo(0);
    // The belfry command would report kUnavailable as a broker that does not respond.
    EXPECT_EQ(store_->CopyTo(path).code(), StatusCode::kFailedPrecondition);

    filler_.Remove();
    ASSERT_EQ(store_->CopyTo(path), Status());
    const auto copy = RocksStore::Open(path, log_);
    ASSERT_TRUE(copy.ok()) << copy.status();
    std::string value;
    EXPECT_TRUE(copy->store->db().Get({}, copy->store->batches(), key, &value).ok());
  }
}

TEST_F(RocksStoreOnSmallDiskTest, WritesContinueAfterTheDiskWasFullAgainDuringTheRecovery) {
  ASSERT_TRUE(WriteUnlogged("before").ok());
  filler_.FillUpTo(0);
  for (int attempt = 0; attempt < 3; ++attempt) ASSERT_TRUE(store_->Flush().IsNoSpace());
  filler_.Remove();
  fill_during_flush_->Arm();

  for (const char* key : {"first", "second"}) {
    EXPECT_TRUE(WriteUnlogged(key).ok()) << key;
    EXPECT_TRUE(store_->Flush().ok()) << key;
  }
  EXPECT_TRUE(fill_during_flush_->has_failed_a_flush());
}

TEST_F(RocksStoreOnSmallDiskTest, NoRecoveryBeginsOnADiskThatHasFilledAgain) {
  ASSERT_TRUE(WriteUnlogged("before").ok());
  fill_during_flush_->Arm([&] {
    std::ofstream(store_path_ + FillDuringFlush::kStrayTable) << "stray";
    EXPECT_TRUE(WriteUnlogged("queued").ok());
    rocksdb::FlushOptions options;
    options.wait = false;
    options.allow_write_stall = true;
    EXPECT_TRUE(store_->db().Flush(options, store_->batches()).ok());
  });
  for (int attempt = 0; attempt < 2; ++attempt) ASSERT_TRUE(store_->Flush().IsNoSpace());
  ASSERT_EQ(fill_during_flush_->errors(), 1);
  filler_.Remove();

  for (const char* key : {"first", "second"}) {
    EXPECT_TRUE(WriteUnlogged(key).ok()) << key;
    EXPECT_TRUE(store_->Flush().ok()) << key;
  }
}

TEST_F(RocksStoreOnSmallDiskTest, FlushesAndCompactionsContinueAfterACompactionRanOutOfSpace) {
  RocksStore& store = *store_;
  store.merges().Watch();
  store.merges().Allow(0);
  // The first table overlaps the others, so that a compaction has to rewrite it.
  for (const char* key : {"a", "z"}) {
    ASSERT_TRUE(store.db().Put({}, store.batches(), key, IncompressibleValue()).ok());
  }
  WriteTables(store);
  filler_.FillUpTo(0);
  // The allowance predates the other program's file.
  store.merges().Allow(1 << 30);
  const rocksdb::Status compacted = store.db().CompactRange({}, store.batches(), nullptr, nullptr);
  ASSERT_TRUE(compacted.IsNoSpace()) << compacted.ToString();

  filler_.Remove();
  ASSERT_TRUE(store.db().Put({}, store.batches(), "key", "last").ok());
  const rocksdb::Status flushed = store.Flush();
  ASSERT_TRUE(flushed.ok()) << flushed.ToString();
  ExpectMerged(store);
}

TEST_F(RocksStoreOnSmallDiskTest, AWriteStopsWaitingWhenTheCallerGivesUpOrTheStoreStops) {
  RocksStore& store = *store_;
  ASSERT_TRUE(store.db().Put({}, store.batches(), "key", std::string(100'000, 'x')).ok());
  filler_.FillUpTo(0);
  store.Flush();
  rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
  batch.Put(store.batches(), "key", "x");
  int checks = 0;
  EXPECT_TRUE(store.Write(/*sync=*/true, batch, [&] { return ++checks < 3; }).IsNoSpace());
  EXPECT_EQ(checks, 3);
  std::thread stops([&] { store.StopWaiting(); });
  EXPECT_TRUE(store.Write(/*sync=*/true, batch, [] { return true; }).IsNoSpace());
  stops.join();
}

TEST_F(RocksStoreTest, GarbageThatLooksLikeARecycledRecordIsReportedAsDamage) {
  for (const int type : {5, 6, 7, 8, 11, 131}) {
    SCOPED_TRACE(type);
    {
      const auto opened = RocksStore::Open(path_, log_);
      ASSERT_TRUE(opened.ok());
      const std::string value = std::to_string(type);
      ASSERT_TRUE(opened->store->db().Put({}, opened->store->batches(), "key", value).ok());
    }
    std::filesystem::path newest;
    for (const auto& entry : std::filesystem::directory_iterator(path_)) {
      if (entry.path().extension() == ".log") newest = std::max(newest, entry.path());
    }
    std::ofstream(newest, std::ios::binary | std::ios::app)
        << "csum\1" << '\0' << static_cast<char>(type) << "garbage";
    const auto opened = RocksStore::Open(path_, log_);
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_TRUE(opened->cut);
    std::string value;
    EXPECT_TRUE(opened->store->db().Get({}, opened->store->batches(), "key", &value).ok());
    EXPECT_EQ(value, std::to_string(type));
  }
}

TEST_F(RocksStoreTest, TablesOfANewerFormatAreNotTakenForDamaged) {
  constexpr std::streamoff kFooterBytes = 53;
  constexpr std::streamoff kVersionAt = 12;  // before the end
  std::filesystem::path table;
  for (const auto& entry : std::filesystem::directory_iterator(path_)) {
    if (entry.path().extension() == ".sst") table = entry.path();
  }
  ASSERT_FALSE(table.empty());
  const auto write = [&](std::streamoff before_end, char byte) {
    std::fstream file(table, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(-before_end, std::ios::end).put(byte);
  };
  // Corrupt the footer byte that locates the last block in formats up to 5.
  write(kFooterBytes - 1, 100);
  EXPECT_FALSE(CheckTables(path_).ok());
  write(kVersionAt, 6);
  EXPECT_TRUE(CheckTables(path_).ok());
}

// Syncs the write-ahead log during a flush, as the writer may.
struct SyncAfterFlush : rocksdb::EventListener {
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo&) override {
    std::thread([db] { EXPECT_TRUE(db->SyncWAL().ok()); }).join();
    ++syncs;
  }
  std::atomic<int> syncs = 0;
};

// With a single column family, RocksDB 7.8 would report the write-ahead log as missing (see
// DatabaseOptions), and all topics would get new epochs.
TEST_F(RocksStoreTest, AWalThatIsSyncedAsItBecomesObsoleteIsNotReportedMissing) {
  const auto syncs = std::make_shared<SyncAfterFlush>();
  {
    rocksdb::DBOptions options;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    ASSERT_TRUE(rocksdb::LoadLatestOptions({}, path_, &options, &families).ok());
    EXPECT_TRUE(options.track_and_verify_wals_in_manifest);
    options.error_if_exists = false;  // as it was made
    options.listeners = {syncs};
    options.max_manifest_file_size = 1;  // a new one each time
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    std::unique_ptr<rocksdb::DB> db;
    const rocksdb::Status open = OpenDatabase(options, path_, families, &handles, &db);
    ASSERT_TRUE(open.ok()) << open.ToString();
    for (rocksdb::ColumnFamilyHandle* family : handles) {
      EXPECT_TRUE(db->Put({}, family, "key", "value").ok());
    }
    EXPECT_TRUE(db->Flush({}, handles).ok());
    for (rocksdb::ColumnFamilyHandle* family : handles) db->DestroyColumnFamilyHandle(family);
  }
  EXPECT_GT(syncs->syncs, 0);
  const auto opened = RocksStore::Open(path_, log_);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_FALSE(opened->cut);
}

}  // namespace
}  // namespace belfry::store
