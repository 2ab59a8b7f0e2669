// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/read_budget.h"

#include <gtest/gtest.h>

namespace belfry::reactor {
namespace {

constexpr size_t kBufferBytes = 256 << 10;

class ReadBudgetTest : public testing::Test {
 protected:
  ReadBudgetTest() { budget_.set_backlog_bytes_max(16 * kBufferBytes); }

  void TurnWith(int writes, size_t bytes = 200) {
    for (int i = 0; i < writes; ++i) budget_.NoteWrite(bytes);
    budget_.EndTurn(writes * std::chrono::microseconds(4));
    turn_ = clock_.Now();
  }
  // Returns how many reads a connection gets in this turn if it always has more input.
  int Reads(Duration each = Duration(0), size_t bytes = kBufferBytes) {
    for (int number = 1;; ++number) {
      clock_.Advance(each);
      if (!budget_.ReadsAgain({number, bytes, kBufferBytes}, clock_, turn_)) return number;
    }
  }

  ManualClock clock_;
  Instant turn_ = clock_.Now();
  ReadBudget budget_;
};

TEST_F(ReadBudgetTest, FewWritesLeaveEachConnectionItsFairShare) {
  TurnWith(10);
  EXPECT_EQ(Reads(), ReadBudget::kFairReads);
  EXPECT_EQ(Reads(Duration(0), 100), 1);
}

TEST_F(ReadBudgetTest, AllConnectionsShareTheBacklogOfATurn) {
  TurnWith(5000);
  EXPECT_EQ(Reads(), 17);
  EXPECT_EQ(Reads(), ReadBudget::kFairReads);
  TurnWith(0);
  EXPECT_EQ(Reads(), 17);
}

TEST_F(ReadBudgetTest, BacklogReadsStopAtTheTimeLimit) {
  TurnWith(2500);
  EXPECT_EQ(Reads(std::chrono::milliseconds(2)), 5);
  EXPECT_EQ(Reads(), ReadBudget::kFairReads);
  TurnWith(1'000'000);
  EXPECT_EQ(Reads(std::chrono::milliseconds(5)), 10);
}

TEST_F(ReadBudgetTest, NoBacklogIsReadForASubscriberThatGetsLargeWrites) {
  budget_.NoteWrite(kBufferBytes);
  TurnWith(5000);
  EXPECT_EQ(Reads(), ReadBudget::kFairReads);
}

TEST(ReadBudgetOfAClient, FewerConnectionsReadInATurnIfEachBringsMuch) {
  const ManualClock clock;
  ReadBudget budget;
  const auto after_ten_reads_of = [&](size_t bytes) {
    for (int i = 0; i < 10; ++i) {
      budget.ReadsAgain({.bytes = bytes, .buffer_bytes = 1 << 20}, clock, clock.Now());
    }
    return budget.TakeConnectionsMax(256);
  };
  EXPECT_EQ(after_ten_reads_of(500'000), 256) << "no limit is set";
  budget.set_turn_bytes(400'000);
  EXPECT_EQ(after_ten_reads_of(100'000), 4);
  EXPECT_EQ(after_ten_reads_of(500'000), 1);
  EXPECT_EQ(after_ten_reads_of(100), 256);
}

}  // namespace
}  // namespace belfry::reactor
