// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/append_plan.h"

#include <gtest/gtest.h>

namespace belfry::store {
namespace {

core::Append AppendOf(std::vector<core::SequenceRun> runs) {
  core::Append append;
  for (const core::SequenceRun& run : runs) {
    for (uint32_t i = 0; i < run.count; ++i) {
      wire::PublishView publish;
      publish.topic = "a";
      append.records.push_back(core::Record::Encode(publish, {}));
    }
  }
  append.sequences = std::move(runs);
  append.owner = {.reactor = 3, .waiter = 9};
  return append;
}

TEST(AppendPlan, WithoutAWindowAllIsNewAndPartsFollowTheRuns) {
  const AppendPlan plan = PlanAppend(AppendOf({{5, 2}, {7, 1}, {10, 2}}), nullptr, 100);
  EXPECT_EQ(plan.settled.owner.reactor, 3);
  EXPECT_EQ(plan.settled.owner.waiter, 9u);
  // 5..7 go on without a break, in sequences and in offsets.
  ASSERT_EQ(plan.settled.parts.size(), 2u);
  EXPECT_EQ(plan.settled.parts[0].first_sequence, 5u);
  EXPECT_EQ(plan.settled.parts[0].count, 3u);
  EXPECT_EQ(plan.settled.parts[0].base, 100u);
  EXPECT_EQ(plan.settled.parts[1].base, 103u);
  EXPECT_EQ(plan.records.size(), 5u);
  EXPECT_TRUE(plan.batch.sequences.empty());
}

TEST(AppendPlan, OnlyWhatIsNewIsStoredAndRemembered) {
  ProducerWindow window;
  window.Add({.sequences = {{6, 2}}, .base = 40});
  const AppendPlan plan = PlanAppend(AppendOf({{5, 4}}), &window, 100);
  ASSERT_EQ(plan.settled.parts.size(), 3u);
  EXPECT_EQ(plan.settled.parts[0].base, 100u);
  EXPECT_EQ(plan.settled.parts[1].base, 40u);
  EXPECT_EQ(plan.settled.parts[1].count, 2u);
  EXPECT_EQ(plan.settled.parts[2].base, 101u);
  EXPECT_EQ(plan.records.size(), 2u);
  ASSERT_EQ(plan.batch.sequences.size(), 2u);
  EXPECT_EQ(plan.batch.sequences[0].first, 5u);
  EXPECT_EQ(plan.batch.sequences[1].first, 8u);
  EXPECT_EQ(plan.batch.base, 100u);
}

TEST(AppendPlan, ARefusalNamesEverySequence) {
  const core::Settled settled = RefuseAppend(AppendOf({{5, 2}, {9, 3}}), ErrorCode::kStoreFull);
  ASSERT_EQ(settled.parts.size(), 2u);
  EXPECT_EQ(settled.parts[1].first_sequence, 9u);
  EXPECT_EQ(settled.parts[1].count, 3u);
  EXPECT_EQ(settled.parts[1].error, ErrorCode::kStoreFull);
}

TEST(AppendPlan, WhatTheProducerHasAbandonedIsNotStoredAfterItsNextMessage) {
  using Verdict = ProducerWindow::Verdict;
  ProducerWindow window;
  window.Add({.sequences = {{1, 1}}, .base = 40});
  core::Append repeated = AppendOf({{1, 1}});
  core::Append later = AppendOf({{4, 1}});
  repeated.abandoned_through = later.abandoned_through = 2;
  EXPECT_TRUE(PlanAppend(repeated, &window, 41).batch.sequences.empty());
  window.Add(PlanAppend(later, &window, 41).batch);
  EXPECT_EQ(window.Find(1).verdict, Verdict::kStored);
  EXPECT_EQ(window.Find(2).verdict, Verdict::kTooOld);
  EXPECT_EQ(window.Find(3).verdict, Verdict::kNew);
}

TEST(AppendPlan, AReroutedAppendIsNotStoredBehindALaterOne) {
  ProducerWindow window;
  window.Add({.sequences = {{1, 1}, {3, 1}}, .base = 40});
  core::Append append = AppendOf({{1, 2}, {4, 1}});
  EXPECT_EQ(PlanAppend(append, &window, 42).records.size(), 2u) << "a client may resend 2";
  append.rerouted = true;
  const AppendPlan plan = PlanAppend(append, &window, 42);
  ASSERT_EQ(plan.settled.parts.size(), 3u);
  EXPECT_EQ(plan.settled.parts[0].base, 40u);
  EXPECT_EQ(plan.settled.parts[1].error, ErrorCode::kSequenceTooOld);
  EXPECT_EQ(plan.settled.parts[2].base, 42u);
}

}  // namespace
}  // namespace belfry::store
