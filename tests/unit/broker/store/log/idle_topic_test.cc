// SPDX-License-Identifier: Apache-2.0
//
// Counts what a replay topic that nobody uses takes from the heap, once it has got its first
// message: in its log, in the catalog, and in the broker that took the message in. What RocksDB
// holds is not the topic's: it is bounded whatever their number.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <latch>
#include <memory>
#include <ostream>

#include "broker/store/disk/disk_log.h"
#include "broker/store/log/memory_log.h"
#include "broker/store/settings/topic_catalog.h"
#include "tests/support/counted_heap.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/log_lines.h"
#include "tests/support/rocksdb_races.h"
#include "tests/support/temp_folder.h"

namespace belfry::store {
namespace {

constexpr std::string_view kProducer = "0123456789abcdef";

class SettledCount final : public core::CommitListener {
 public:
  void OnCommits(std::vector<core::Commit> commits) override {
    MutexLock lock(mutex_);
    for (const core::Commit& commit : commits) settled_ += commit.settled.size();
    changed_.notify_all();
  }
  void WaitFor(size_t settled) {
    MutexLock lock(mutex_);
    while (settled_ < settled) changed_.wait(lock);
  }

 private:
  Mutex mutex_;
  Condition changed_;
  size_t settled_ BELFRY_GUARDED_BY(mutex_) = 0;
};

class IdleTopic : public testing::TestWithParam<ReplayKind> {
 protected:
  IdleTopic() {
    node_.node.replay = &catalog_;
    EXPECT_TRUE(catalog_.Start({{">", {.replay = GetParam()}}}, /*disk_exists=*/false).ok());
  }

  StatusOr<TopicStore*> OpenDisk() {
    auto opened =
        DiskLog::Open({.directory = folder_.path() + "/store", .free_min = 1 << 20, .ballast = 0},
                      listener_, node_.clock, log_);
    if (!opened.ok()) return opened.status();
    disk_ = *std::move(opened);
    return disk_.get();
  }
  // Its first message, to each of these topics of 24 bytes.
  void Publish(size_t first, size_t count) {
    for (size_t i = first; i < first + count; ++i) {
      const std::string name = fmt::format("tenant.rooms.room-{:06}", i);
      EXPECT_TRUE(node_.broker()
                      .Publish(test::Message(name, "hello"), core::Publisher::Trusted(), i + 1)
                      .pending);
    }
    node_.broker().SendAppends(0, kProducer);
    listener_.WaitFor(first + count);
    // A new log in memory is queued until the next pass has seen that it is not empty.
    memory_.Trim({});
    // What told the listener is freed then.
    std::latch idle(1);
    workers_->Post([&idle] { idle.count_down(); });
    idle.wait();
  }
  int64_t OursOnTheHeap() const {
    return test::HeapBytes() - static_cast<int64_t>(disk_ ? disk_->stats().buffer_bytes : 0);
  }

  test::TempFolder folder_;
  observability::LogLines lines_;
  SettledCount listener_;
  test::HandDrivenNode node_;
  observability::Log log_{node_.clock, observability::LogLevel::kWarn,
                          observability::LogFormat::kText, lines_.Writer()};
  MemoryLog memory_{listener_,
                    node_.clock,
                    {.dispatcher = [this](auto work) { workers_->Post(std::move(work)); },
                     .readers = [this](auto work) { workers_->Post(std::move(work)); }}};
  std::unique_ptr<Workers> workers_ = std::make_unique<Workers>("test", 1);
  std::unique_ptr<TopicStore> disk_;
  TopicCatalog catalog_{{.memory = &memory_,
                         .open_disk = [this](const MayGoOn&) { return OpenDisk(); },
                         .settings_path = folder_.path() + "/topics.toml"}};
};
INSTANTIATE_TEST_SUITE_P(Logs, IdleTopic, testing::Values(ReplayKind::kMemory, ReplayKind::kDisk),
                         [](const auto& kind) { return std::string(ReplayKindName(kind.param)); });

TEST_P(IdleTopic, TakesAbout1KiBAfterItsFirstMessage) {
  constexpr size_t kCount = 20'000;
  constexpr size_t kAtOnce = 500;
  // What there is once, whatever the number of topics.
  Publish(0, kAtOnce);
  const int64_t before = OursOnTheHeap();
  for (size_t first = kAtOnce; first < kAtOnce + kCount; first += kAtOnce) Publish(first, kAtOnce);
  const double each = static_cast<double>(OursOnTheHeap() - before) / kCount;
  fmt::print("an idle topic takes {:.0f} bytes\n", each);
  // With its place in the index of names.
  EXPECT_LE(each, 1024.0 + 80);
}

}  // namespace
}  // namespace belfry::store
