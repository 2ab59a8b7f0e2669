// SPDX-License-Identifier: Apache-2.0
//
// Builds the overview's lists for the whole cluster. Each node reports its top topics. Then all
// nodes are asked for their figures on the best of these, so that the lists show cluster totals:
//
//     each node's board ─▶ the top topics overall ─▶ their figures on every node ─▶ lists
//
// A topic that is in no node's top list is not shown, even if its total would qualify.
//
// Threads: callable on any thread; `done` is called once, on reactor 0. Ownership: the sources, all
// that they point at, and the board must live until then.
#pragma once

#include <functional>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/overview_board.h"

namespace belfry::frontend::admin {

// `board` is this node's own overview board.
void GatherClusterLists(const NodeSources& sources, OverviewBoard& board,
                        std::function<void(v1::Overview)> done);

}  // namespace belfry::frontend::admin
