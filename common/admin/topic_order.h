// SPDX-License-Identifier: Apache-2.0
//
// Sorts topics, or totals them by prefix, for `belfry topics` and the console. It takes them as the
// broker lists them, by name, and holds only those that can still be among the first.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "common/admin/topic_sort.h"

namespace belfry {

// One topic, or the sums of those with a prefix. In sums, log.head is the number of messages.
struct TopicTotal {
  v1::TopicStatus sums;
  uint64_t topics = 1;
};

class TopicOrder {
 public:
  struct Options {
    TopicSort sort = TopicSort::kName;
    // Totals the topics that begin with the same `depth` parts. 0: each topic stands alone.
    uint32_t depth = 0;
    // 0: no limit.
    uint64_t limit = 0;
  };

  explicit TopicOrder(const Options& options) : options_(options) {}

  void Add(const v1::TopicStatus& topic);
  std::vector<TopicTotal> Take();

 private:
  void Keep(TopicTotal total);
  void SortAndCut();

  const Options options_;
  std::vector<TopicTotal> totals_;
  // The prefix that is being totalled. Its topics are adjacent in byte order.
  std::optional<TopicTotal> prefix_;
};

}  // namespace belfry
