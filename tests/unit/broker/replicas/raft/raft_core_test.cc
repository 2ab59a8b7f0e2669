// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/raft_core.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <cstdint>
#include <string>

#include "broker/replicas/disk/stored_raft_log.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

// Unlike test::HeapBytes, this includes the buffer that the library takes from malloc.
int64_t MallocBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return static_cast<int64_t>(heap.uordblks + heap.hblkhd);
}

TEST(RaftCore, FreesTheBuffersOfABacklog) {
  constexpr GroupId kGroup = 7;
  constexpr int64_t kBacklogBytes = 4 << 20;
  const test::TempFolder folder;
  ManualClock clock;
  observability::Log messages(clock, observability::LogLevel::kError,
                              observability::LogFormat::kText);
  const auto log = *StoredRaftLog::Open(
      folder.Path("log"), [] { return 1; }, /*segment_bytes=*/1 << 20, messages);
  RaftCore core(**RaftLibrary::Load(), *log, kGroup, log->Load(kGroup), /*self=*/1,
                {.voters = {1}, .learners = {}}, /*applied=*/0, {});
  int64_t committed_bytes = 0;
  const auto tick = [&] {
    core.Tick();
    for (const RaftOutput* output = &core.Drive();; output = &core.Drive()) {
      if (!output->more) return output->role;
      for (const LogEntry& entry : output->committed) committed_bytes += std::ssize(entry.data);
      core.Advance();
    }
  };
  for (int ticks = 0; tick() != Role::kLeader; ++ticks) ASSERT_LT(ticks, 100);
  const int64_t before = MallocBytes();

  const std::string entry(1024, 'x');
  for (int64_t bytes = 0; bytes < kBacklogBytes; bytes += std::ssize(entry)) core.Propose(entry, 0);
  tick();
  const int64_t with_backlog = MallocBytes();

  tick();
  core.Propose(entry, 0);
  tick();
  const int64_t after = MallocBytes();

  EXPECT_EQ(committed_bytes, kBacklogBytes + std::ssize(entry));
  if (before == 0) return;  // A sanitizer's allocator has no statistics.
  EXPECT_GT(with_backlog - before, 2 * kBacklogBytes);
  EXPECT_LT(after - before, kBacklogBytes / 32);
}

}  // namespace
}  // namespace belfry::replicas
