// SPDX-License-Identifier: Apache-2.0
//
// D8: a sync or a write of the store fails, once or for ever. The process ends by itself, nothing
// is acknowledged that the disk has not confirmed, and after three times in a row the broker
// comes back without its store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <cerrno>
#include <random>

#include "tests/fault/disk_faults.h"
#include "tests/fault/loop_disk.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/store_broker.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

constexpr int kAborted = 128 + SIGABRT;

// What the disk has not confirmed is taken away behind each failure: an acknowledgement that came
// nevertheless would be of a message that is lost.
TEST(D8DiskErrors, NothingIsAcknowledgedBehindAFailure) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  LoopDisk disk(LoopDisk::Type::kExt4, 512);
  ASSERT_TRUE(disk.mounted());
  DiskFaults faults;
  StoreBroker broker({.data_dir = disk.path() + "/data", .launcher = faults.Launcher()});
  ASSERT_TRUE(broker.serving());
  RunHistory history({"log.a", "log.b", "log.c"});
  ReplayTraffic traffic(history, broker.address(), seed, {.unsettled_max = 16});
  ASSERT_TRUE(traffic.Start());
  for (int round = 0; round < Rounds(10, 300); ++round) {
    const bool writes = round % 2 == 1;
    const bool for_ever = random() % 2 == 0;
    history.FaultBegins();
    faults.Fail({.calls = writes ? kWriteCall : kSyncCall,
                 .path_part = ".log",
                 .skip = random() % 50,
                 .times = for_ever ? DiskFaults::kForEver : 1},
                EIO);
    EXPECT_EQ(broker.process().Wait(), kAborted) << broker.process().log();
    const bool hit = faults.hit() > 0;
    faults.Heal();
    history.NodeEnds(true);
    disk.CutPower();
    disk.Remount();
    ASSERT_TRUE(disk.mounted());
    broker.ForgetRuntimeFolder();
    broker.process().Start();
    ASSERT_FALSE(HasFatalFailure());
    history.NodeStarts();
    history.FaultEnds(hit);
    ASSERT_TRUE(traffic.WaitForAcknowledged(1));
  }
  ASSERT_TRUE(traffic.Finish());
  history.Judge(seed).Print("D8", seed);
}

TEST(D8DiskErrors, ThreeTimesWithinAMinuteLeaveTheStoreOffline) {
  DiskFaults faults;
  StoreBroker broker({.launcher = faults.Launcher()});
  ASSERT_TRUE(broker.serving());
  auto client = Client::Create(QuickOptions(broker.address()));
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  stored.timeout = std::chrono::minutes(5);
  ASSERT_TRUE(client->Publish("log.a", "first", stored).get().ok());
  std::future<PublishResult> under_way;
  for (int end = 1; end <= 3; ++end) {
    faults.Fail({.path_part = ".log", .times = DiskFaults::kForEver}, EIO);
    under_way = client->Publish("log.a", "second", stored);
    EXPECT_EQ(broker.process().Wait(), kAborted) << broker.process().log();
    EXPECT_GT(faults.hit(), 0u);
    EXPECT_THAT(broker.process().log(), testing::HasSubstr("the store failed"));
    EXPECT_NE(under_way.wait_for(std::chrono::seconds(0)), std::future_status::ready);
    faults.Heal();
    broker.process().Start();
    ASSERT_FALSE(HasFatalFailure());
    if (end < 3) {
      EXPECT_TRUE(under_way.get().ok());
    }
  }
  // It may be there or not, and there is nobody to ask.
  EXPECT_EQ(under_way.get().kind, PublishResult::Kind::kUnknown);
  EXPECT_THAT(broker.Readiness(), testing::HasSubstr("the store on disk is offline"));
  // Live topics are served, replay says why not.
  EXPECT_TRUE(client->Publish("live.a", "x").get().ok());
  EXPECT_EQ(client->Publish("log.a", "third").get().error.code, Error::kStoreOffline);
  broker.process().Kill();
  broker.ForgetRuntimeFolder();
  broker.process().Start();
  EXPECT_TRUE(client->Publish("log.a", "fourth", stored).get().ok());
}

}  // namespace
}  // namespace belfry::test
