// SPDX-License-Identifier: Apache-2.0
//
// Also covers segment_files.h, raft_records.h and raft_log_rows.h. Power cuts at each write are in
// tests/sim/copies.h.
#include "broker/replicas/disk/stored_raft_log.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "broker/store/disk/store_opening.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"
#include "tests/contract/log_harness.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class StoredRaftLogTest : public testing::Test {
 protected:
  static constexpr uint64_t kSegmentBytes = 2000;
  static constexpr uint64_t kPlenty = 1 << 20;

  Status Open() {
    log_.reset();
    auto opened = StoredRaftLog::Open(
        directory_, [] { return uint64_t{7}; }, kSegmentBytes, around_.log);
    if (!opened.ok()) return opened.status();
    log_ = *std::move(opened);
    return {};
  }
  void Append(GroupId group, const LogEntry& entry) {
    const RaftLog::Change change{
        .group = group, .ballot = {.term = entry.term, .vote = 7}, .entries = {&entry, 1}};
    log_->Store({&change, 1}, /*sync=*/false);
  }
  static std::string TextOf(const LogEntry& entry) {
    return fmt::format("{}/{} {}", entry.index, entry.term, entry.data);
  }
  std::vector<std::string> EntriesOf(GroupId group) {
    std::vector<std::string> entries;
    log_->Read(group, log_->Load(group).runs.front().first + 1, [&](const LogEntry& entry) {
      entries.push_back(TextOf(entry));
      return true;
    });
    return entries;
  }
  std::vector<std::filesystem::path> Segments() const {
    const std::filesystem::directory_iterator files(directory_ + "/segments");
    std::vector<std::filesystem::path> paths(begin(files), end(files));
    std::ranges::sort(paths);
    return paths;
  }
  static std::string BytesOf(const std::filesystem::path& file) {
    return *store::ReadWholeFile(file, 1 << 20);
  }
  static void Overwrite(const std::filesystem::path& file, const std::string& bytes) {
    std::ofstream(file, std::ios::binary) << bytes;
  }

  // Creates the store of a directory without opening the log, and writes rows into it.
  void WriteRows(const std::function<void(store::RocksStore&, rocksdb::WriteBatch&)>& put) {
    ASSERT_EQ(store::MakeFolder(directory_), Status());
    ASSERT_EQ(store::MakeStore(directory_, 7, around_.log, store::RocksStore::Size::kOnlyOne),
              Status());
    const auto rows = store::RocksStore::OpenWhole(directory_ + "/db", around_.log);
    ASSERT_TRUE(rows.ok());
    rocksdb::WriteBatch batch;
    put(**rows, batch);
    ASSERT_TRUE((*rows)->db().Write({}, &batch).ok());
  }
  // As format 1 has group 5, whose log begins after entry 10.
  void WriteOldRows(const std::vector<LogEntry>& entries) {
    const auto numbers = [](std::string text, std::initializer_list<uint64_t> all) {
      for (const uint64_t number : all) store::PutNumber(text, number);
      return text;
    };
    WriteRows([&](store::RocksStore& rows, rocksdb::WriteBatch& batch) {
      const auto put_sealed = [&](const std::string& key, const std::string& row) {
        batch.Put(rows.state(), key, store::Seal(key, row));
      };
      put_sealed("note mark", "41");
      put_sealed(numbers("ballot", {5}), numbers("", {4, 9, 11}));
      put_sealed(numbers("run", {5, 10}), numbers("", {2}));
      put_sealed(numbers("run", {5, 12}), numbers("", {4}));
      put_sealed(numbers("ballot", {6}), numbers("", {1, 7, 0}));
      for (const LogEntry& entry : entries) {
        batch.Put(rows.batches(), numbers("", {5, entry.index}),
                  numbers("", {entry.term}) + std::string(entry.data));
      }
    });
  }

  test::TempFolder folder_;
  const std::string directory_ = folder_.Path("log");
  store::LogSurroundings around_;
  std::unique_ptr<StoredRaftLog> log_;
};

TEST_F(StoredRaftLogTest, HasWhatAModelHasAfterEachRestart) {
  struct Model {
    LogIndex begin = 0;
    Term term = 1;
    std::vector<std::string> entries{};
  };
  std::map<GroupId, Model> models;
  std::mt19937_64 random(1);
  ASSERT_EQ(Open(), Status());
  for (int step = 1; step <= 2000; ++step) {
    // One group is nearly idle.
    const GroupId group = random() % 50 == 0 ? 3 : 1 + random() % 2;
    Model& model = models[group];
    const uint64_t dice = random() % 100;
    const size_t some = random() % (model.entries.size() + 1);
    if (dice < 85) {
      if (dice < 5) {
        ++model.term;
        model.entries.resize(some);
      }
      const std::string data(random() % 200, static_cast<char>('a' + step % 26));
      const LogEntry entry{model.begin + model.entries.size() + 1, model.term, data};
      Append(group, entry);
      model.entries.push_back(TextOf(entry));
    } else if (dice < 98) {
      log_->Forget(group, model.begin += some);
      model.entries.erase(model.entries.begin(), model.entries.begin() + static_cast<int>(some));
    } else {
      model = {.begin = model.begin + 100, .term = model.term + 1};
      const RaftLog::Change change{.group = group,
                                   .ballot = {.term = model.term},
                                   .begin = RaftLog::Run{model.begin, model.term}};
      log_->Store({&change, 1}, /*sync=*/true);
    }
    if (step % 97 != 0) continue;
    ASSERT_EQ(Open(), Status());
    log_->Reclaim(kPlenty);
    for (const auto& [id, expected] : models) {
      ASSERT_EQ(EntriesOf(id), expected.entries) << "step " << step;
      ASSERT_EQ(log_->Load(id).last, expected.begin + expected.entries.size());
    }
  }
}

TEST_F(StoredRaftLogTest, AnIdleGroupKeepsNoOldSegmentsAlive) {
  ASSERT_EQ(Open(), Status());
  log_->Reclaim(kPlenty);
  Append(1, {1, 1, "idle"});
  for (LogIndex index = 1; index <= 200; ++index) {
    Append(2, {index, 1, std::string(500, 'x')});
    log_->Forget(2, index);
    ASSERT_LE(Segments().size(), 7u);
  }
  ASSERT_EQ(Open(), Status());
  EXPECT_THAT(EntriesOf(1), ElementsAre("1/1 idle"));
  EXPECT_EQ(log_->Load(1).ballot, (HardState{.term = 1, .vote = 7}));
  EXPECT_TRUE(log_->Load(2).Has(200, 1));
}

TEST_F(StoredRaftLogTest, CopiesNoEntriesUntilTheDiskHasRoom) {
  ASSERT_EQ(Open(), Status());
  log_->Reclaim(kSegmentBytes);
  Append(1, {1, 1, "idle"});
  const std::filesystem::path first = Segments().front();
  for (LogIndex index = 1; index <= 40; ++index) {
    Append(2, {index, 1, std::string(500, 'x')});
    log_->Forget(2, index);
  }
  EXPECT_EQ(Segments().front(), first);
  for (int tick = 0; tick < 10; ++tick) log_->Reclaim(kSegmentBytes + 100);
  EXPECT_EQ(Segments().size(), 1u);
  EXPECT_THAT(EntriesOf(1), ElementsAre("1/1 idle"));
}

TEST_F(StoredRaftLogTest, ASegmentThatCopiesFillIsClosed) {
  ASSERT_EQ(Open(), Status());
  Append(1, {1, 1, std::string(kSegmentBytes, 'i')});
  for (LogIndex index = 1; index <= 10; ++index) {
    Append(2, {index, 1, std::string(kSegmentBytes, 'x')});
    log_->Forget(2, index);
  }
  log_->Reclaim(kPlenty);
  EXPECT_NE(Segments().front().filename(), "00000001.seg");
  EXPECT_LT(BytesOf(Segments().back()).size(), kSegmentBytes);
}

TEST_F(StoredRaftLogTest, FreesTheRoomOfALongLogWithoutFurtherWrites) {
  ASSERT_EQ(Open(), Status());
  for (LogIndex index = 1; index <= 30; ++index) Append(1, {index, 1, std::string(2000, 'x')});
  log_->Forget(1, 30);
  for (int tick = 0; tick < 10; ++tick) log_->Reclaim(/*free_bytes=*/0);
  EXPECT_EQ(Segments().size(), 1u);
}

TEST_F(StoredRaftLogTest, AWriteThatWasCutOffIsGoneAsAWhole) {
  ASSERT_EQ(Open(), Status());
  Append(1, {1, 1, "kept"});
  for (const size_t missing : {1, 16, 17, 40, 70}) {
    Append(1, {2, 2, "lost"});
    log_.reset();
    const std::filesystem::path newest = Segments().back();
    std::filesystem::resize_file(newest, std::filesystem::file_size(newest) - missing);
    ASSERT_EQ(Open(), Status()) << missing;
    EXPECT_THAT(EntriesOf(1), ElementsAre("1/1 kept"));
    EXPECT_EQ(log_->Load(1).ballot.term, 1u);
  }
  log_.reset();
  Overwrite(Segments().back(), BytesOf(Segments().back()) + std::string(5000, '\0'));
  ASSERT_EQ(Open(), Status());
  EXPECT_THAT(EntriesOf(1), ElementsAre("1/1 kept"));
}

TEST_F(StoredRaftLogTest, SoIsOneWhoseLastSectorsAreZeros) {
  ASSERT_EQ(Open(), Status());
  Append(1, {1, 1, "kept"});
  Append(1, {2, 1, std::string(1200, 'x')});
  log_.reset();
  std::string bytes = BytesOf(Segments().back());
  std::fill(bytes.begin() + 1024, bytes.end(), '\0');
  Overwrite(Segments().back(), bytes);
  ASSERT_EQ(Open(), Status());
  EXPECT_THAT(EntriesOf(1), ElementsAre("1/1 kept"));
}

TEST_F(StoredRaftLogTest, SegmentsThatAreNewerThanTheirListAreRefused) {
  ASSERT_EQ(Open(), Status());
  Append(1, {1, 1, "first"});
  log_.reset();
  std::filesystem::copy(directory_ + "/db", folder_.Path("old"));
  ASSERT_EQ(Open(), Status());
  Append(1, {2, 1, "second"});
  log_.reset();
  std::filesystem::remove_all(directory_ + "/db");
  std::filesystem::rename(folder_.Path("old"), directory_ + "/db");
  EXPECT_THAT(MessageOf(Open()), HasSubstr("newer than the list"));
}

TEST_F(StoredRaftLogTest, AnyFlippedBitIsRefused) {
  ASSERT_EQ(Open(), Status());
  Append(1, {1, 1, "data"});
  log_.reset();
  const std::filesystem::path file = Segments().back();
  const std::string bytes = BytesOf(file);
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] ^= 1;
    Overwrite(file, damaged);
    const Status opened = Open();
    ASSERT_EQ(opened.code(), StatusCode::kDataLoss) << "byte " << at;
    EXPECT_THAT(MessageOf(opened), HasSubstr(file.string()));
  }
  Overwrite(file, bytes);
  EXPECT_EQ(Open(), Status());
}

TEST_F(StoredRaftLogTest, ASegmentThatIsMissingOrShorterIsRefused) {
  ASSERT_EQ(Open(), Status());
  for (LogIndex index = 1; index <= 2; ++index) Append(1, {index, 1, std::string(2000, 'x')});
  log_.reset();
  ASSERT_EQ(Segments().size(), 3u);
  for (const std::filesystem::path& file : Segments()) {
    const std::string bytes = BytesOf(file);
    std::filesystem::remove(file);
    EXPECT_THAT(MessageOf(Open()), HasSubstr(file.string() + " is missing"));
    Overwrite(file, bytes.substr(0, bytes.size() - 1));
    EXPECT_EQ(Open().code(), StatusCode::kDataLoss) << file;
    Overwrite(file, bytes);
  }
  ASSERT_EQ(Open(), Status());
  EXPECT_EQ(EntriesOf(1).size(), 2u);
}

TEST_F(StoredRaftLogTest, MigratesRowsAlsoAfterAnInterruptedAttempt) {
  const std::string large(3000, 'x');
  WriteOldRows({{11, 2, large}, {12, 4, ""}, {13, 4, "last"}});
  ASSERT_EQ(store::MakeFolder(directory_ + "/segments"), Status());
  Overwrite(directory_ + "/segments/00000001.seg", "begun");
  Overwrite(directory_ + "/segments/00000009.seg", "begun");
  for (int start = 0; start < 2; ++start) {
    ASSERT_EQ(Open(), Status());
    EXPECT_EQ(log_->mark(), 41u);
    EXPECT_EQ(log_->Load(5).ballot, (HardState{.term = 4, .vote = 9, .commit = 11}));
    EXPECT_TRUE(log_->Load(5).Has(10, 2));
    EXPECT_THAT(EntriesOf(5), ElementsAre("11/2 " + large, "12/4 ", "13/4 last"));
    EXPECT_EQ(log_->Load(6).ballot, (HardState{.term = 1, .vote = 7}));
  }
  EXPECT_FALSE(std::filesystem::exists(directory_ + "/segments/00000009.seg"));
  log_.reset();
  const auto rows = store::RocksStore::OpenWhole(directory_ + "/db", around_.log);
  ASSERT_TRUE(rows.ok());
  rocksdb::ColumnFamilyMetaData left;
  (*rows)->db().GetColumnFamilyMetaData((*rows)->batches(), &left);
  EXPECT_EQ(left.size, 0u);
}

TEST_F(StoredRaftLogTest, RowsWithAHoleAreRefused) {
  WriteOldRows({{11, 2, "first"}, {13, 4, "last"}});
  EXPECT_EQ(Open().code(), StatusCode::kDataLoss);
  EXPECT_FALSE(std::filesystem::exists(directory_ + "/segments"));
}

TEST_F(StoredRaftLogTest, ANewerFormatIsRefused) {
  WriteRows([](store::RocksStore& rows, rocksdb::WriteBatch& batch) {
    batch.Put(rows.state(), store::SliceOf(store::kFormatKey),
              store::EncodeFormat({.version = 5, .store = 7}));
  });
  EXPECT_THAT(MessageOf(Open()), HasSubstr("newer release"));
}

}  // namespace
}  // namespace belfry::replicas
