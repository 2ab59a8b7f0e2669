// SPDX-License-Identifier: Apache-2.0
//
// A disk that fills up: appends are refused before anything fails, what was told as stored is
// there, and it goes on by itself once there is room.
#include <random>

#include "broker/store/disk/disk_log.h"
#include "tests/unit/broker/store/disk_case.h"
#include "tests/unit/broker/store/tmpfs_mount.h"

namespace belfry::store {
namespace {

class DiskFullTest : public DiskCase {
 protected:
  // Until it has so many MiB, or the disk is full.
  static void FillUp(const std::string& path, int size) {
    std::ofstream file(path);
    const std::string chunk(1 << 20, 'x');
    for (int i = 0; i < size && file.good(); ++i) file << chunk << std::flush;
  }
};

TEST_F(DiskFullTest, AppendsAreRefusedInTimeAndTakenAgainWithRoom) {
  TmpfsMount disk("160m");
  ASSERT_TRUE(disk.mounted());
  LogSurroundings& around = harness_.surroundings();
  harness_.Close();
  const DiskLogOptions options{
      .directory = disk.path() + "/store", .free_min = 48 << 20, .ballast = 4 << 20};
  auto opened = DiskLog::Open(options, around.listener, around.clock, around.log);
  ASSERT_TRUE(opened.ok()) << MessageOf(opened.status());
  const Topic topic = (*opened)->Create("a", harness_.settings());
  uint64_t waiter = 1000;
  std::minstd_rand random;
  core::Offset stored = 0;
  const auto publish = [&] {
    wire::PublishView message;
    // Not to be compressed.
    std::string payload(100'000, '\0');
    for (char& byte : payload) byte = static_cast<char>(random());
    message.topic = "a";
    message.payload = payload;
    core::Append append{.topic = topic};
    append.producer_id = "p";
    append.sequences = {{waiter, 1}};
    append.records = {core::Record::Encode(message, {})};
    append.owner = {.reactor = 0, .waiter = waiter};
    (*opened)->Append(std::move(append));
    return around.listener.WaitFor(waiter++).parts.at(0);
  };
  ErrorCode error = ErrorCode::kNone;
  for (int i = 0; i < 2000 && error == ErrorCode::kNone; ++i) {
    const core::AppendPart part = publish();
    error = part.error;
    if (error == ErrorCode::kNone) {
      EXPECT_EQ(part.base, stored++);
    }
  }
  EXPECT_EQ(error, ErrorCode::kStoreFull);
  EXPECT_GT(stored, 50u);
  EXPECT_TRUE((*opened)->stats().full);
  EXPECT_GT((*opened)->stats().refused_full, 0u);
  EXPECT_GT((*opened)->stats().free_bytes, 1u << 20);

  disk.Resize("400m");
  const auto deadline = std::chrono::steady_clock::now() + kWait;
  do {
    error = publish().error;
  } while (error != ErrorCode::kNone && std::chrono::steady_clock::now() < deadline);
  EXPECT_EQ(error, ErrorCode::kNone);
  EXPECT_EQ(topic->head(), stored + 1);
  opened->reset();
  opened = DiskLog::Open(options, around.listener, around.clock, around.log);
  ASSERT_TRUE(opened.ok());
  EXPECT_EQ((*opened)->Find("a")->head(), stored + 1);
  EXPECT_EQ((*opened)->Find("a")->epoch(), topic->epoch());
}

TEST_F(DiskFullTest, AStoreThatFindsNoRoomIsNotCalledDamaged) {
  TmpfsMount disk("160m");
  ASSERT_TRUE(disk.mounted());
  LogSurroundings& around = harness_.surroundings();
  for (uint64_t i = 0; i < 200; ++i) {
    harness_.PublishAndWait(harness_.Topic("a"), "p", {{1 + i, 1}}, 100'000);
  }
  TakeCopy(copy());
  harness_.Close();
  std::filesystem::copy(copy(), disk.path() + "/store", std::filesystem::copy_options::recursive);
  const DiskLogOptions options{
      .directory = disk.path() + "/store", .free_min = 16 << 20, .ballast = 0};
  FillUp(disk.path() + "/filler", 1000);
  auto opened = DiskLog::Open(options, around.listener, around.clock, around.log);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.status().code(), StatusCode::kUnavailable) << MessageOf(opened.status());
  EXPECT_THAT(MessageOf(opened.status()), testing::HasSubstr("is full"));
  std::filesystem::remove(disk.path() + "/filler");
  opened = DiskLog::Open(options, around.listener, around.clock, around.log);
  ASSERT_TRUE(opened.ok()) << MessageOf(opened.status());
  EXPECT_EQ((*opened)->Find("a")->head(), 200u);
}

TEST_F(DiskFullTest, TheBallastIsGivenUpForAStart) {
  TmpfsMount disk("160m");
  ASSERT_TRUE(disk.mounted());
  LogSurroundings& around = harness_.surroundings();
  for (uint64_t i = 0; i < 200; ++i) {
    harness_.PublishAndWait(harness_.Topic("a"), "p", {{1 + i, 1}}, 100'000);
  }
  TakeCopy(copy());
  harness_.Close();
  const std::string store = disk.path() + "/store";
  std::filesystem::copy(copy(), store, std::filesystem::copy_options::recursive);
  FillUp(store + "/ballast", 64);
  FillUp(disk.path() + "/filler", 1000);
  const auto opened = DiskLog::Open({.directory = store, .free_min = 16 << 20, .ballast = 64 << 20},
                                    around.listener, around.clock, around.log);
  ASSERT_TRUE(opened.ok()) << MessageOf(opened.status());
  EXPECT_EQ((*opened)->Find("a")->head(), 200u);
}

}  // namespace
}  // namespace belfry::store
