// SPDX-License-Identifier: Apache-2.0
//
// Publishers and their refusals, as text and as JSON.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

std::vector<Table::Column> PublisherColumns();
void AddTo(Table& table, const v1::PublisherStatus& publisher);
std::string PublisherJson(const v1::PublisherStatus& publisher);
std::string PublishStatsJson(const v1::PublishStats& stats);

// Returns a text such as "PERMISSION_DENIED for orders.eu, 3.0 s ago".
std::string RefusalText(const v1::PublishRefusal& refusal);
// Returns several lines for belfry why, each ending in a newline.
std::string RefusedPublisherText(const v1::PublisherStatus& publisher, const Style& style);

}  // namespace belfry::cli
