// SPDX-License-Identifier: Apache-2.0
//
// The output of belfry topics --by-prefix.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <vector>

#include "cli/terminal/table.h"
#include "common/admin/topic_order.h"

namespace belfry::cli {

std::vector<Table::Column> PrefixColumns();
void AddTo(Table& table, const TopicTotal& total);
std::string PrefixJson(const TopicTotal& total);

}  // namespace belfry::cli
