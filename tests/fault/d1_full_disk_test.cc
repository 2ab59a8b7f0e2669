// SPDX-License-Identifier: Apache-2.0
//
// D1: the disk fills up, on a tmpfs and on ext4. Publishes to topics on disk end with STORE_FULL
// before the disk is full to the last byte; live topics and the process go on; when there is room
// again, so do publishes, by themselves; nothing acknowledged is lost.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <random>

#include "tests/fault/loop_disk.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/store_broker.h"
#include "tests/fault/traffic.h"
#include "tests/support/disk_filler.h"
#include "tests/unit/broker/store/tmpfs_mount.h"

namespace belfry::test {
namespace {

constexpr uint64_t kFreeMinMib = 16;

// `disk`: a folder with little room, all the test's own.
void FillUpAndFree(const std::string& disk, uint64_t seed, int rounds, Tally* tally) {
  StoreBroker broker({.data_dir = disk + "/data", .free_min_mib = kFreeMinMib, .ballast_mib = 2});
  ASSERT_TRUE(broker.serving());
  RunHistory history({"log.a", "log.b", "log.c"});
  ReplayTraffic traffic(history, broker.address(), seed, {.payload_max = 2'000});
  ASSERT_TRUE(traffic.Start());
  auto client = Client::Create(QuickOptions(broker.address()));
  std::atomic<uint64_t> heard{0};
  Subscription live = client->Subscribe(Literal("live.a"), [&heard](const Message&) { ++heard; });
  ASSERT_TRUE(live.WaitUntilConfirmed(std::chrono::seconds(60)));
  const DiskFiller filler(disk + "/filler");
  const auto is_full = [&] {
    return broker.Readiness().find("the store on disk is full") != std::string::npos;
  };
  for (int round = 1; round <= rounds; ++round) {
    history.FaultBegins();
    const uint64_t failed = history.failed();
    const size_t logged = broker.process().log().size();
    // If the filler takes the space of a flush, publishes in flight wait for space. They fill the
    // writers' windows, so that no new publish is left to be refused.
    const auto writers_wait = [&] {
      return broker.process().log().find("background flush error", logged) != std::string::npos;
    };
    // The rest is filled by what is published.
    filler.FillUpTo((kFreeMinMib + 6) << 20);
    const bool refused = WaitFor([&] { return history.failed() > failed || writers_wait(); });
    EXPECT_TRUE(refused) << broker.process().log();
    EXPECT_TRUE(WaitFor(
        [&] { return traffic.writer(0).last_error() == Error::kStoreFull || writers_wait(); }));
    for (int i = 0; i < 100; ++i) {
      const PublishResult outcome = client->Publish("live.a", "x").get();
      ASSERT_TRUE(outcome.ok()) << outcome.error.text << broker.process().log();
    }
    EXPECT_TRUE(WaitFor([&] { return heard == 100u * static_cast<unsigned>(round); }));
    // A memtable that becomes a table gives room back for a moment.
    EXPECT_TRUE(WaitFor(is_full));
    ASSERT_FALSE(broker.process().Ended()) << broker.process().log();
    filler.Remove();
    // Acknowledgements alone do not show that it has seen the room: they may be from that moment.
    EXPECT_TRUE(WaitFor([&] { return !is_full(); })) << broker.process().log();
    ASSERT_TRUE(traffic.WaitForAcknowledged(20)) << broker.process().log() << broker.Readiness();
    history.FaultEnds(refused);
  }
  ASSERT_TRUE(traffic.Finish());
  ASSERT_FALSE(broker.process().Ended()) << broker.process().log();
  *tally += history.Judge(seed);
}

// What is published fills the disk alone; then topics are deleted for their room, and it fills up
// again. RocksDB has to merge tables all the while, and to end at a full disk it is enough to merge
// one too many.
TEST(D1FullDisk, DeletedTopicsGiveTheirRoomBack) {
  LoopDisk ext4(LoopDisk::Type::kExt4, 400);
  ASSERT_TRUE(ext4.mounted());
  StoreBroker broker({.data_dir = ext4.path() + "/data", .free_min_mib = 32, .ballast_mib = 8});
  ASSERT_TRUE(broker.serving());
  auto client = Client::Create(QuickOptions(broker.address()));
  // Not to be compressed.
  std::minstd_rand random;
  std::string payload(100'000, '\0');
  for (char& byte : payload) byte = static_cast<char>(random());
  const std::vector<std::string> topics = {"log.a", "log.b", "log.c"};
  const auto fill_up = [&] {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
    while (std::chrono::steady_clock::now() < deadline) {
      std::vector<std::future<PublishResult>> outcomes;
      for (int i = 0; i < 30; ++i) {
        outcomes.push_back(client->Publish(topics[static_cast<size_t>(i) % 3], payload));
      }
      for (auto& outcome : outcomes) {
        const PublishResult done = outcome.get();
        if (done.error.code == Error::kStoreFull) return true;
      }
      if (broker.process().Ended()) return false;
    }
    return false;
  };
  for (int round = 0; round < Rounds(6, 10); ++round) {
    ASSERT_TRUE(fill_up()) << broker.process().log();
    for (const std::string& topic : topics) {
      const ProgramResult deleted =
          RunProgram({"belfry", "--server", broker.address(), "topic", "delete", topic, "--yes"});
      ASSERT_EQ(deleted.exit_status, 0) << deleted.err << broker.process().log();
    }
    EXPECT_TRUE(WaitFor([&] {
      return client->Publish("log.a", "x").get().ok() || broker.process().Ended();
    })) << broker.Readiness();
    ASSERT_FALSE(broker.process().Ended()) << broker.process().log();
  }
}

TEST(D1FullDisk, PublishesWaitForRoomAndTheRestGoesOn) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  Tally tally;
  for (int disk = 0; disk < Rounds(1, 10) && !HasFailure(); ++disk) {
    {
      UseOwnMounts();
      store::TmpfsMount tmpfs("256m");
      ASSERT_TRUE(tmpfs.mounted());
      FillUpAndFree(tmpfs.path(), seed, Rounds(2, 3), &tally);
    }
    LoopDisk ext4(LoopDisk::Type::kExt4, 256);
    ASSERT_TRUE(ext4.mounted());
    FillUpAndFree(ext4.path(), seed, Rounds(2, 3), &tally);
  }
  tally.Print("D1", seed);
}

}  // namespace
}  // namespace belfry::test
