// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/clock_comparison.h"

#include <gtest/gtest.h>

namespace belfry::cluster {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

class ClockComparisonTest : public testing::Test {
 protected:
  // Exchanges one question and its answer, with the given one-way latencies.
  void Compare(Duration there, Duration back) {
    const auto question = comparison_.TakeQuestion(here_);
    ASSERT_TRUE(question);
    Pass(there);
    const auto answer = ClockComparison::Answer(question->clock_question(), other_);
    Pass(back);
    comparison_.OnAnswer(answer.clock_answer(), here_);
    Pass(ClockComparison::kPause);
  }
  void CompareOften(Duration there, Duration back) {
    for (size_t i = 0; i < ClockComparison::kAnswers; ++i) Compare(there, back);
  }
  void Pass(Duration time) {
    here_.Advance(time);
    other_.Advance(time);
  }

  ManualClock here_;
  ManualClock other_;
  ClockComparison comparison_;
};

TEST_F(ClockComparisonTest, FindsHowFarTheOtherClockIsAhead) {
  other_.SetWall(hours(2));
  CompareOften(milliseconds(1), milliseconds(1));
  EXPECT_EQ(comparison_.ahead(), Duration(hours(2)) - milliseconds(1));
  other_.SetWall(-hours(5));
  CompareOften(milliseconds(1), milliseconds(1));
  EXPECT_EQ(comparison_.ahead(), Duration(-hours(3)) + milliseconds(1));
}

TEST_F(ClockComparisonTest, ASlowLinkIsNotReportedAsSkew) {
  CompareOften(seconds(15), seconds(0));
  EXPECT_EQ(comparison_.ahead(), Duration(0));
  CompareOften(seconds(0), seconds(15));
  EXPECT_EQ(comparison_.ahead(), Duration(0));
}

TEST_F(ClockComparisonTest, IgnoresOneOutlierButAppliesACorrectionAtOnce) {
  CompareOften(seconds(0), seconds(0));
  other_.SetWall(hours(1));
  Compare(seconds(0), seconds(0));
  EXPECT_EQ(comparison_.ahead(), Duration(0));
  CompareOften(seconds(0), seconds(0));
  EXPECT_EQ(comparison_.ahead(), Duration(hours(1)));
  other_.SetWall(-hours(1));
  Compare(seconds(0), seconds(0));
  EXPECT_EQ(comparison_.ahead(), Duration(0));
}

TEST_F(ClockComparisonTest, ANodeThatDoesNotAnswerIsNotCompared) {
  ASSERT_TRUE(comparison_.TakeQuestion(here_));
  Pass(ClockComparison::kPause);
  EXPECT_FALSE(comparison_.TakeQuestion(here_));
  Pass(ClockComparison::kPatience);
  EXPECT_TRUE(comparison_.TakeQuestion(here_));
  EXPECT_EQ(comparison_.ahead(), Duration(0));
}

}  // namespace
}  // namespace belfry::cluster
