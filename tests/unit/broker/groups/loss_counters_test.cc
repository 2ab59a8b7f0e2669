// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/loss_counters.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

namespace belfry::groups {
namespace {

constexpr Duration kKeptFor = LossCounters::kKeptFor;
constexpr Duration kSecond = std::chrono::seconds(1);

GroupLosses Totals(const std::string& group, uint64_t dead, uint64_t gaps) {
  return {.group = group, .dead = dead, .gaps = gaps};
}

std::string Text(const std::vector<GroupLosses>& groups) {
  std::string text;
  for (const GroupLosses& each : groups) {
    text += fmt::format("{} {} {};", each.group, each.dead, each.gaps);
  }
  return text;
}

TEST(LossCounters, KeepTheLossesOfAGroupThatLeftForAWhile) {
  LossCounters counters;
  const Instant left;
  counters.OnLeft(Totals("billing", 2, 0), left);
  counters.OnLeft(Totals("mail", 0, 1), left + kSecond);
  counters.OnLeft(Totals("lossless", 0, 0), left);
  EXPECT_EQ(Text(counters.Count({Totals("search", 0, 0)}, left + kKeptFor)),
            "search 0 0;billing 2 0;mail 0 1;");
  EXPECT_EQ(Text(counters.Count({}, left + kKeptFor + kSecond)), "mail 0 1;");
  EXPECT_EQ(Text(counters.Count({}, left + 2 * kKeptFor)), "");
}

TEST(LossCounters, NeverFallWhileAGroupThatReturnedRuns) {
  LossCounters counters;
  const Instant left;
  counters.OnLeft(Totals("billing", 2, 1), left);
  EXPECT_EQ(Text(counters.Count({Totals("billing", 0, 0)}, left + kSecond)), "billing 2 1;");
  const Instant later = left + 3 * kKeptFor;
  EXPECT_EQ(Text(counters.Count({Totals("billing", 1, 1)}, later)), "billing 3 2;");
  // The group is loaded again, and is not listed meanwhile.
  counters.OnLeft(Totals("billing", 1, 1), later);
  EXPECT_EQ(Text(counters.Count({}, later + kSecond)), "billing 3 2;");
}

TEST(LossCounters, KeepTheTimeOfTheLatestLoss) {
  LossCounters counters;
  const Instant left;
  counters.OnLeft({.group = "billing", .gaps = 1, .last_loss_unix_us = 5}, left);
  EXPECT_EQ(counters.Count({}, left).at(0).last_loss_unix_us, 5);
  EXPECT_EQ(counters.Count({Totals("billing", 0, 0)}, left).at(0).last_loss_unix_us, 5);
  const GroupLosses again = {.group = "billing", .gaps = 1, .last_loss_unix_us = 7};
  EXPECT_EQ(counters.Count({again}, left).at(0).last_loss_unix_us, 7);
}

}  // namespace
}  // namespace belfry::groups
