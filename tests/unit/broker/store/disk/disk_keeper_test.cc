// SPDX-License-Identifier: Apache-2.0
//
// Deleting topics on a full disk frees their space, however little RocksDB has compacted. Here it
// has compacted nothing, and cannot start by itself, because the waiting tables do not fit.
#include "broker/store/disk/disk_keeper.h"

#include <fmt/format.h>

#include <random>

#include "broker/replicas/disk/replica_reclaimer.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/rocks/store_format.h"
#include "tests/unit/broker/store/disk_case.h"
#include "tests/unit/broker/store/tmpfs_mount.h"

namespace belfry::store {
namespace {

constexpr uint64_t kFreeMin = 32 << 20;
constexpr uint64_t kTables = 16;

class DiskKeeperTest : public DiskCase {
 protected:
  DiskKeeperTest() { keepers_.Start("keeper"); }
  ~DiskKeeperTest() override {
    writer_.Post([this] { log_.reset(); });
    Drain(writer_.executor());
  }

  // Creates topics with the ids 1 to `topics`, each with some rows in every table.
  void Fill(uint64_t topics) {
    ASSERT_TRUE(disk_.mounted());
    ASSERT_TRUE(RocksStore::Create(disk_.path() + "/db", 7, around_.log).ok());
    auto opened = RocksStore::Open(disk_.path() + "/db", around_.log);
    ASSERT_TRUE(opened.ok());
    rocks_ = std::move(opened->store);
    rocks_->merges().Watch();
    rocks_->merges().Allow(0);
    for (uint64_t id = 1; id <= topics; ++id) {
      const std::string key = TopicKey(id);
      const std::string row = EncodeTopic(key, {.name = std::to_string(id),
                                                .epoch = 1,
                                                .settings = {.replay = core::ReplayKind::kDisk}});
      ASSERT_TRUE(rocks_->db().Put({}, rocks_->topics(), key, row).ok());
    }
    // Random bytes are incompressible.
    std::minstd_rand random;
    std::string batch(100'000, '\0');
    for (char& byte : batch) byte = static_cast<char>(random());
    constexpr uint64_t kRows = 64;
    for (uint64_t i = 0; i < kTables * kRows; ++i) {
      const std::string key = BatchKey(1 + i % topics, i);
      ASSERT_TRUE(rocks_->db().Put({}, rocks_->batches(), key, batch).ok());
      if (i % kRows == kRows - 1) rocks_->Flush().PermitUncheckedError();
    }
    ASSERT_EQ(rocks_->WaitingTables(), kTables);
  }
  // Deletes a topic's rows as RocksLog::Delete does.
  void DeleteRows(uint64_t id, uint64_t last_id) {
    rocksdb::WriteBatch batch;
    batch.Put(rocks_->state(), SliceOf(kTopicKey), EncodeNumber(kTopicKey, last_id));
    batch.Delete(rocks_->topics(), TopicKey(id));
    batch.DeleteRange(rocks_->batches(), BatchKey(id, 0), BatchKey(id + 1, 0));
    ASSERT_TRUE(rocks_->db().Write({}, &batch).ok());
  }
  void OpenOnFullDisk() {
    // RocksDB preallocates a write-ahead log on its first write, so write before measuring.
    ASSERT_TRUE(rocks_->db().Put({}, rocks_->state(), "key", "").ok());
    const std::filesystem::space_info space = std::filesystem::space(disk_.path());
    disk_.Resize(std::to_string(space.capacity - space.available + kFreeMin - (256 << 10)));
    auto opened =
        DiskLog::OpenShared({.directory = disk_.path(), .free_min = kFreeMin, .ballast = 0},
                            {.store = *rocks_, .face = log(), .group = threads_}, around_.listener,
                            around_.clock, around_.log);
    ASSERT_TRUE(opened.ok());
    writer_.Post([this, &opened] { log_ = std::move(*opened); });
    threads_.wake();
    Drain(writer_.executor());
    ASSERT_EQ(Logged("the store's disk is full"), 1u);
  }
  // Applies the planned writes, as a shard with one member does.
  void Write() {
    if (log_ == nullptr) return;
    while (const rocksdb::WriteBatch* const planned = log_->Plan()) {
      rocksdb::WriteBatch changes = *planned;
      {
        const MutexLock lock(applying_);
        EXPECT_TRUE(rocks_->db().Write({}, &changes).ok());
      }
      log_->Finish();
    }
  }
  void ExpectRoom() {
    // The log is replicated, so the reclaimer frees what the keeper has deleted.
    replicas::ReplicaReclaimer reclaimer(*rocks_, applying_);
    const auto has_room = [&] {
      const StoreStats stats = log_->stats();
      reclaimer.Step({.now = SystemClock().Now(),
                      .is_full = stats.full,
                      .free_bytes = stats.free_bytes,
                      .worth_bytes = 4 << 20});
      return !stats.full;
    };
    EXPECT_TRUE(test::WaitFor(has_room)) << log_->stats().free_bytes << " bytes are free, "
                                         << rocks_->WaitingTables() << " tables wait";
  }

  LogSurroundings& around_ = harness_.surroundings();
  TmpfsMount disk_{"400m"};
  std::unique_ptr<RocksStore> rocks_;
  Mutex applying_;
  Workers writer_{"writer", 1};
  Workers others_{"others", 1};
  KeeperThread keepers_;
  const GroupThreads threads_{.wake = [this] { writer_.Post([this] { Write(); }); },
                              .leads = {},
                              .copies = {},
                              .dispatch = others_.executor(),
                              .read = others_.executor(),
                              .keepers = keepers_,
                              .clock = around_.clock};
  // The log is created and destroyed on `writer_`.
  std::unique_ptr<DiskLog> log_;
};

TEST_F(DiskKeeperTest, AFullDiskReclaimsTheSpaceOfTopicsDeletedEarlier) {
  Fill(/*topics=*/2);
  DeleteRows(1, /*last_id=*/2);
  OpenOnFullDisk();
  ExpectRoom();
}

TEST_F(DiskKeeperTest, AFullDiskReclaimsTheSpaceOfTopicsInterleavedWithOthers) {
  constexpr uint64_t kTopics = 64;
  Fill(kTopics);
  OpenOnFullDisk();
  for (uint64_t id = 1; id <= kTopics; id += 2) EXPECT_TRUE(log_->Delete(std::to_string(id), {}));
  ExpectRoom();
}

}  // namespace
}  // namespace belfry::store
