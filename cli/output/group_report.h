// SPDX-License-Identifier: Apache-2.0
//
// Formats consumer groups, their pending messages and their dead letters, as text and as JSON.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

std::vector<Table::Column> GroupColumns();
void AddTo(Table& table, const v1::GroupStatus& group);
std::string GroupText(const v1::GroupStatus& group, const Style& style);
std::string GroupJson(const v1::GroupStatus& group);

std::vector<Table::Column> PendingColumns();
void AddTo(Table& table, const v1::PendingMessage& message);
std::string PendingJson(const v1::PendingMessage& message);

std::vector<Table::Column> DeadLetterColumns();
void AddTo(Table& table, const v1::DeadLetter& letter);
std::string DeadLetterJson(const v1::DeadLetter& letter);

}  // namespace belfry::cli
