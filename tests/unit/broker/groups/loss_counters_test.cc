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

v1::GroupStatus Totals(const std::string& group, uint64_t dead, uint64_t gaps) {
  v1::GroupStatus totals;
  totals.set_group(group);
  totals.set_dead(dead);
  totals.set_gaps(gaps);
  return totals;
}

std::string Text(const std::vector<v1::GroupStatus>& groups) {
  std::string text;
  for (const v1::GroupStatus& each : groups) {
    text += fmt::format("{} {} {};", each.group(), each.dead(), each.gaps());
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

}  // namespace
}  // namespace belfry::groups
