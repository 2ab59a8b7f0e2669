// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/forgotten_logs.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace belfry::store {
namespace {

uint64_t LastCommit(const ForgottenLogs& logs, const char* wildcard) {
  return logs.LastOf({FilterKind::kWildcard, wildcard}).last.commit;
}

TEST(ForgottenLogsTest, AFilterGetsTheLastCommitOfTheMatchingLogs) {
  ForgottenLogs logs;
  EXPECT_EQ(LastCommit(logs, ">"), 0u);
  logs.Add("rooms.1.chat", {.last = {.commit = 7}});
  logs.Add("rooms.2.chat", {.last = {.commit = 5}});
  for (const char* filter : {">", "*.1.chat", "rooms.>", "rooms.*.chat", "rooms.1.*"}) {
    EXPECT_EQ(LastCommit(logs, filter), 7u) << filter;
  }
  EXPECT_EQ(LastCommit(logs, "rooms.2.>"), 5u);
  EXPECT_EQ(LastCommit(logs, "orders.>"), 0u);
}

TEST(ForgottenLogsTest, NoLogIsHiddenByOthers) {
  constexpr uint64_t kLogs = 100'000;
  ForgottenLogs logs;
  for (uint64_t i = kLogs; i > 0; --i)
    logs.Add("rooms." + std::to_string(i), {.last = {.commit = i}});
  for (uint64_t i = 1; i <= kLogs; ++i) {
    const std::string topic = "rooms." + std::to_string(i);
    ASSERT_GE(logs.LastOf({FilterKind::kLiteral, topic}).last.commit, i);
  }
}

TEST(ForgottenLogsTest, TheChangedCellsAreAllThatARestartNeeds) {
  ForgottenLogs before;
  ForgottenLogs after;
  for (const uint32_t cell : before.Add("rooms.1", {.last = {.commit = 7}})) {
    after.Load(cell, before.cell(cell));
  }
  EXPECT_EQ(LastCommit(after, "rooms.*"), 7u);
  EXPECT_EQ(after.LastOf({FilterKind::kLiteral, "rooms.1"}).last.commit, 7u);
}

}  // namespace
}  // namespace belfry::store
