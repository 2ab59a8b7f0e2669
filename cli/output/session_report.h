// SPDX-License-Identifier: Apache-2.0
//
// How what a node says about one of its sessions (Admin.GetSession, ListSessions) is shown.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

// "connected", "waiting for its client, slow".
std::string StateText(const v1::SessionStatus& session);

// One of many; slow ones are marked.
std::vector<Table::Column> SessionColumns();
void AddTo(Table& table, const v1::SessionStatus& session);

// One line, for a remark.
std::string EvictionText(const std::string& node_id, const v1::Eviction& eviction);

// Several lines, each with its line break.
std::string SessionText(const v1::SessionStatus& session, const Style& style);
std::string SessionJson(const v1::SessionStatus& session);

}  // namespace belfry::cli
