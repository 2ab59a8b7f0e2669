// SPDX-License-Identifier: Apache-2.0
#include "cli/output/loss_tally.h"

#include <gtest/gtest.h>

namespace belfry::cli {
namespace {

Gap GapOf(GapCause cause, std::optional<uint64_t> count) {
  Gap gap;
  gap.cause = cause;
  gap.count = count;
  return gap;
}

TEST(LossTally, SaysNothingIfNothingWasLost) {
  LossTally tally;
  EXPECT_EQ(tally.Text(), "");
  tally.AddMessage();
  EXPECT_EQ(tally.Text(), "");
}

TEST(LossTally, SumsUpByCause) {
  LossTally tally;
  for (int i = 0; i < 10; ++i) tally.AddMessage();
  tally.AddGap(GapOf(GapCause::kOverflow, 2));
  tally.AddGap(GapOf(GapCause::kOverflow, 3));
  Gap topics = GapOf(GapCause::kMemory, 100);
  topics.topics = {{.topic = "a", .count = 4}, {.topic = "b", .count = 1}};
  tally.AddGap(topics);
  EXPECT_EQ(tally.Text(), "# received 10 messages, lost 10 (5 due to memory, 5 due to overflow)")
      << "the topics shown count, not the broker's total";
}

TEST(LossTally, DoesNotHideWhatItCannotCount) {
  LossTally tally;
  tally.AddGap(GapOf(GapCause::kReconnect, std::nullopt));
  tally.AddGap(GapOf(GapCause::kOverflow, 7));
  EXPECT_EQ(
      tally.Text(),
      "# received 0 messages, lost at least 7 (7 due to overflow, 1 gap of unknown size due to "
      "reconnect)");
}

TEST(LossTally, AnUnknownNumberIsNotNone) {
  LossTally tally;
  Gap gap = GapOf(GapCause::kRetention, std::nullopt);
  gap.topics = {{.topic = "a", .count = 0}};
  tally.AddGap(gap);
  EXPECT_EQ(tally.Text(),
            "# received 0 messages, may have lost others (1 gap of unknown size due to retention)");
  gap.topics = {{.topic = "a", .count = 2}};
  tally.AddGap(gap);
  EXPECT_EQ(
      tally.Text(),
      "# received 0 messages, lost at least 2 (2 due to retention, 2 gaps of unknown size due to "
      "retention)");
}

}  // namespace
}  // namespace belfry::cli
