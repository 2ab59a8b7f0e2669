// SPDX-License-Identifier: Apache-2.0
#include "cli/output/loss_tally.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "cli/output/event_format.h"
#include "cli/text/amount_text.h"

namespace belfry::cli {

void LossTally::AddGap(const Gap& gap) {
  const std::string cause(ToString(gap.cause));
  uint64_t count = gap.topics.empty() ? gap.count.value_or(0) : 0;
  for (const TopicGap& topic : gap.topics) count += topic.count;
  if (count > 0) lost_[cause] += count;
  if (!gap.count || gap.cause == GapCause::kTopicReset) ++uncounted_[cause];
}

std::string LossTally::Text() const {
  if (lost_.empty() && uncounted_.empty()) return "";
  uint64_t total = 0;
  std::vector<std::string> causes;
  for (const auto& [cause, count] : lost_) {
    total += count;
    causes.push_back(fmt::format("{} due to {}", count, cause));
  }
  for (const auto& [cause, gaps] : uncounted_) {
    causes.push_back(fmt::format("{} of unknown size due to {}", Plural(gaps, "gap"), cause));
  }
  const std::string received = Plural(received_, "message");
  if (total == 0) {
    return fmt::format("# received {}, may have lost others ({})", received,
                       fmt::join(causes, ", "));
  }
  return fmt::format("# received {}, lost {}{} ({})", received,
                     uncounted_.empty() ? "" : "at least ", total, fmt::join(causes, ", "));
}

}  // namespace belfry::cli
