// SPDX-License-Identifier: Apache-2.0
//
// D10: the disk becomes read-only under a running broker, the store's directory is removed, or may
// not be entered. The broker says what is wrong, tells nobody anything untrue, and serves again
// once it is mended.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <cerrno>
#include <filesystem>

#include "tests/fault/disk_faults.h"
#include "tests/fault/loop_disk.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/store_broker.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

namespace fs = std::filesystem;

// As the kernel makes it after an error of the device: files that are open for writing, too.
TEST(D10DiskGone, ReadOnly) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  LoopDisk disk(LoopDisk::Type::kExt4, 256);
  ASSERT_TRUE(disk.mounted());
  StoreBroker broker({.data_dir = disk.path() + "/data"});
  ASSERT_TRUE(broker.serving());
  RunHistory history({"log.a", "log.b", "log.c"});
  ReplayTraffic traffic(history, broker.address(), seed);
  ASSERT_TRUE(traffic.Start());
  history.FaultBegins();
  // ext4 can report success for a sync that is under way when it aborts, though nothing was written
  // (seen with Linux 6.18). So the writers stop before.
  const size_t writers = ReplayPlan().publishers;
  for (size_t i = 0; i < writers; ++i) ASSERT_TRUE(traffic.writer(i).Stop());
  disk.BreakToReadOnly();
  for (size_t i = 0; i < writers; ++i) traffic.writer(i).Start();
  EXPECT_EQ(broker.process().Wait(), 128 + SIGABRT) << broker.process().log();
  EXPECT_THAT(broker.process().log(), testing::HasSubstr("the store failed"));
  history.NodeEnds(true);
  // It is not in service on such a disk, and says why.
  const ProgramResult refused = broker.RunToEnd();
  EXPECT_NE(refused.exit_status, 0);
  EXPECT_THAT(refused.err, testing::HasSubstr("Read-only file system"));
  EXPECT_THAT(refused.err, testing::HasSubstr(broker.data_dir()));
  disk.Remount();
  ASSERT_TRUE(disk.mounted());
  broker.process().Start();
  ASSERT_FALSE(HasFatalFailure());
  history.NodeStarts(broker.process().log().find("acknowledged messages may be missing") !=
                     std::string::npos);
  history.FaultEnds(true);
  ASSERT_TRUE(traffic.WaitForAcknowledged(100));
  ASSERT_TRUE(traffic.Finish());
  history.Judge(seed).Print("D10", seed);
}

// A start that finds the store out of reach for the third time goes on without it.
void ExpectLiveTopicsOnly(StoreBroker& broker, const std::string& why) {
  broker.process().Start();
  ASSERT_FALSE(testing::Test::HasFatalFailure()) << broker.process().log();
  auto client = Client::Create(QuickOptions(broker.address()));
  EXPECT_TRUE(client->Publish("live.a", "x").get().ok());
  EXPECT_EQ(client->Publish("log.a", "x").get().error.code, Error::kStoreOffline);
  EXPECT_THAT(broker.Readiness(),
              testing::AllOf(testing::HasSubstr("the store on disk is offline"),
                             testing::HasSubstr(why), testing::HasSubstr(broker.store())));
}

PublishResult PublishStored(StoreBroker& broker, const std::string& payload) {
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  stored.timeout = std::chrono::minutes(5);
  return Client::Create(QuickOptions(broker.address()))->Publish("log.a", payload, stored).get();
}

TEST(D10DiskGone, ReadOnlyForGood) {
  LoopDisk disk(LoopDisk::Type::kExt4, 256);
  ASSERT_TRUE(disk.mounted());
  StoreBroker broker({.data_dir = disk.path() + "/data"});
  ASSERT_TRUE(broker.serving());
  ASSERT_TRUE(PublishStored(broker, "first").ok());
  disk.BreakToReadOnly();
  auto client = Client::Create(QuickOptions(broker.address()));
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  auto unsettled = client->Publish("log.a", "never", stored);
  EXPECT_EQ(broker.process().Wait(), 128 + SIGABRT) << broker.process().log();
  client->Close();
  EXPECT_NE(broker.RunToEnd().exit_status, 0);
  ExpectLiveTopicsOnly(broker, "Read-only file system");
  broker.process().Kill();
  disk.Remount();
  ASSERT_TRUE(disk.mounted());
  broker.process().Start();
  const PublishResult second = PublishStored(broker, "second");
  EXPECT_TRUE(second.ok() && second.position) << second.error.text;
}

TEST(D10DiskGone, OfAnotherOwner) {
  StoreBroker broker(
      {.launcher = {"/usr/bin/setpriv", "--bounding-set", "-dac_override,-dac_read_search"}});
  ASSERT_TRUE(broker.serving());
  const PublishResult first = PublishStored(broker, "first");
  ASSERT_TRUE(first.ok() && first.position) << first.error.text;
  // The files of RocksDB alone: not damage, with which the process would end for good.
  for (const std::string part : {"/db", ""}) {
    broker.process().Kill();
    broker.ForgetRuntimeFolder();
    fs::permissions(broker.store() + part, fs::perms::none);
    for (int start = 1; start <= 2; ++start) {
      broker.process().Launch();
      EXPECT_FALSE(broker.process().WaitUntilServing());
      EXPECT_EQ(broker.process().Wait(), 1) << broker.process().log();
    }
    ExpectLiveTopicsOnly(broker, "Permission denied");
    fs::permissions(broker.store() + part, fs::perms::owner_all);
  }
  // Once repaired, it need not wait for a minute to pass.
  broker.process().Kill();
  broker.process().Start();
  const PublishResult second = PublishStored(broker, "second");
  ASSERT_TRUE(second.ok() && second.position) << second.error.text;
  EXPECT_EQ(second.position->epoch, first.position->epoch);
}

// Whoever removes a store removes what was in it; what they cannot do is make it be denied.
TEST(D10DiskGone, Removed) {
  StoreBroker broker;
  ASSERT_TRUE(broker.serving());
  auto client = Client::Create(QuickOptions(broker.address()));
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  const PublishResult first = client->Publish("log.a", "first", stored).get();
  ASSERT_TRUE(first.ok() && first.position);
  // The broker may write a file while they are being removed.
  ASSERT_TRUE(WaitFor([&] {
    std::error_code not_empty;
    fs::remove_all(broker.store(), not_empty);
    return !fs::exists(broker.store());
  }));
  broker.process().Kill();
  broker.process().Start();
  ASSERT_FALSE(HasFatalFailure());
  const PublishResult second = client->Publish("log.a", "second", stored).get();
  ASSERT_TRUE(second.ok() && second.position) << second.error.text;
  EXPECT_NE(second.position->epoch, first.position->epoch);
}

TEST(D10DiskGone, NotAllowed) {
  // Root may enter everything, but for a root without that right.
  StoreBroker broker(
      {.launcher = {"/usr/bin/setpriv", "--bounding-set", "-dac_override,-dac_read_search"}});
  ASSERT_TRUE(broker.serving());
  auto client = Client::Create(QuickOptions(broker.address()));
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  stored.timeout = std::chrono::minutes(5);
  const PublishResult first = client->Publish("log.a", "first", stored).get();
  ASSERT_TRUE(first.ok() && first.position) << first.error.text;
  broker.process().Kill();
  fs::permissions(broker.store(), fs::perms::none);
  broker.process().Launch();
  EXPECT_FALSE(broker.process().WaitUntilServing());
  EXPECT_NE(broker.process().Wait(), 0);
  EXPECT_THAT(broker.process().log(), testing::HasSubstr("Permission denied"));
  fs::permissions(broker.store(), fs::perms::owner_all);
  broker.process().Start();
  ASSERT_FALSE(HasFatalFailure());
  const PublishResult second = client->Publish("log.a", "second", stored).get();
  ASSERT_TRUE(second.ok() && second.position) << second.error.text;
  EXPECT_EQ(second.position->epoch, first.position->epoch);
  EXPECT_EQ(second.position->offset, first.position->offset + 1);
}

}  // namespace
}  // namespace belfry::test
