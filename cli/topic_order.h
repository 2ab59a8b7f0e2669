// SPDX-License-Identifier: Apache-2.0
//
// belfry topics --sort and --by-prefix: takes the topics as the broker lists them, by name, and
// holds only those that can still be among the first.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/options.h"
#include "cli/table.h"

namespace belfry::cli {

// One topic, or the sums of those with a prefix.
struct TopicTotal {
  v1::TopicStatus sums;
  uint64_t topics = 1;
};

class TopicOrder {
 public:
  explicit TopicOrder(const TopicsCommand& command) : command_(command) {}

  void Add(const v1::TopicStatus& topic);
  // One more than the limit, if there are more.
  std::vector<TopicTotal> Take();

 private:
  void SortAndCut();

  const TopicsCommand& command_;
  std::vector<TopicTotal> totals_;
  std::map<std::string, TopicTotal> by_prefix_;
};

std::vector<Table::Column> PrefixColumns();
void AddTo(Table& table, const TopicTotal& total);
std::string PrefixJson(const TopicTotal& total);

}  // namespace belfry::cli
