// SPDX-License-Identifier: Apache-2.0
//
// The power cut is not blind: a log that tells STORED before its sync loses what it told in one of
// a few cuts, and the same log without that bug loses nothing in any.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <functional>
#include <set>

#include "broker/core/node/mutant.h"
#include "broker/core/replay/message_log.h"
#include "broker/observability/logging.h"
#include "broker/store/disk/disk_log.h"
#include "common/check.h"
#include "tests/fault/loop_disk.h"

namespace belfry::test {
namespace {

using core::Mutant;

constexpr int kCuts = 5;
constexpr uint64_t kToldBeforeACut = 100;

// Passes what was told as stored to a pipe.
class Teller final : public core::CommitListener {
 public:
  explicit Teller(int pipe) : pipe_(pipe) {}
  void OnCommits(std::vector<core::Commit> commits) override {
    for (const core::Commit& commit : commits) {
      for (const core::Settled& settled : commit.settled) {
        for (const core::AppendPart& part : settled.parts) {
          if (!commit.stored || part.error != ErrorCode::kNone) continue;
          if (write(pipe_, &part.base, sizeof(part.base)) != sizeof(part.base)) return;
        }
      }
    }
  }

 private:
  const int pipe_;
};

struct OpenStore {
  OpenStore(const std::string& directory, int pipe) : teller(pipe) {
    auto opened = store::DiskLog::Open({.directory = directory, .free_min = 1 << 20, .ballast = 0},
                                       teller, clock, log);
    BELFRY_CHECK(opened.ok());
    disk = *std::move(opened);
    topic = disk->Create("t", {.replay = ReplayKind::kDisk});
  }
  SystemClock clock;
  observability::Log log{clock, observability::LogLevel::kError, observability::LogFormat::kText};
  Teller teller;
  std::unique_ptr<store::DiskLog> disk;
  Ref<const core::ReplayTopic> topic;
};

// RocksDB has threads that a fork does not take along, so each store has a process of its own.
pid_t InChild(const std::function<int()>& work) {
  const pid_t child = fork();
  if (child == 0) _exit(work());
  return child;
}

int PublishForEver(const std::string& directory, int pipe) {
  OpenStore store(directory, pipe);
  for (uint64_t sequence = 1;; ++sequence) {
    wire::PublishView publish;
    publish.topic = "t";
    publish.payload = "payload";
    core::Append append{.topic = store.topic, .sequences = {{sequence, 1}}};
    append.records.push_back(core::Record::Encode(publish, {}));
    store.disk->Append(std::move(append));
    // Not more than it can store.
    while (store.disk->stats().queued > 8) usleep(100);
  }
}

// Exits with 0 if all that was told up to `told` is there.
int LooksWhole(const std::string& directory, uint64_t told) {
  OpenStore store(directory, -1);
  return store.topic->head() >= told ? 0 : 1;
}

// How many of a few cuts lose something that was told.
int CutsThatLose() {
  int lost = 0;
  LoopDisk disk(LoopDisk::Type::kExt4, 256);
  EXPECT_TRUE(disk.mounted());
  for (int cut = 0; cut < kCuts && disk.mounted(); ++cut) {
    const std::string directory = disk.path() + "/store-" + std::to_string(cut);
    int ends[2];
    EXPECT_EQ(pipe(ends), 0);
    const pid_t writer = InChild([&] {
      close(ends[0]);
      return PublishForEver(directory, ends[1]);
    });
    close(ends[1]);
    core::Offset base = 0;
    uint64_t told = 0;
    while (told < kToldBeforeACut && read(ends[0], &base, sizeof(base)) == sizeof(base)) {
      told = base + 1;
    }
    disk.CutPower();
    kill(writer, SIGKILL);
    int status = 0;
    EXPECT_EQ(waitpid(writer, &status, 0), writer);
    // It may have told more before the cut.
    while (read(ends[0], &base, sizeof(base)) == sizeof(base)) told = base + 1;
    close(ends[0]);
    EXPECT_GE(told, kToldBeforeACut);
    disk.Remount();
    const pid_t reader = InChild([&] {
      core::planted_mutant = Mutant::kNone;
      return LooksWhole(directory, told);
    });
    EXPECT_EQ(waitpid(reader, &status, 0), reader);
    EXPECT_TRUE(WIFEXITED(status));
    if (WEXITSTATUS(status) != 0) ++lost;
  }
  return lost;
}

TEST(StoreMutants, AckBeforeSyncIsKilledByD2) {
  EXPECT_EQ(CutsThatLose(), 0);
  core::planted_mutant = Mutant::kAckBeforeSync;
  EXPECT_GT(CutsThatLose(), 0);
  core::planted_mutant = Mutant::kNone;
}

}  // namespace
}  // namespace belfry::test
