// SPDX-License-Identifier: Apache-2.0
//
// How what a node says about its cluster (Admin.ListNodes) is shown.
//
// Threads: pure functions.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

// Those whose topics and subscribers the node that answers cannot know now. `log_keepers` keep
// topics for all, also when they were stopped as planned, or were never there.
std::vector<std::string> AbsentNodes(const v1::ListNodesResponse& cluster,
                                     const std::vector<std::string>& log_keepers);

// Groups of topics with copies: "13 of 16, leads 5" if the node lacks messages of three.
std::string CopiesText(const v1::NodeCopies& copies);
std::string CopiesJson(const v1::NodeCopies& copies);

// Some node has a region or a zone.
bool HasLabels(const v1::ListNodesResponse& cluster);
std::vector<Table::Column> ClusterColumns(bool with_labels = false);
void AddTo(Table& table, const v1::ClusterNode& node, bool with_labels = false);
// `unlinked`: see LinksBetweenOthers.
std::string ClusterNodeJson(const v1::ClusterNode& node,
                            const std::vector<std::string>& unlinked = {});

// For each other node that is up, the nodes that are up too, and that it has no link with.
using MissingLinks = std::map<std::string, std::vector<std::string>>;
MissingLinks LinksBetweenOthers(const v1::ListNodesResponse& cluster, const v1::Overview& overview);

// What is still to move from or to the node.
std::vector<Table::Column> BalanceColumns();
void AddBalanceTo(Table& table, const v1::ClusterNode& node);
std::string BalanceJson(const v1::ClusterNode& node);

// One node: `own` is what it says about itself, as NodeText or NodeJson (empty: it does not
// answer); then the links with it, as `seen_from` sees them.
std::string NodeShowText(const v1::ClusterNode& node, const std::string& own,
                         const std::string& seen_from, const Style& style);
std::string NodeShowJson(const v1::ClusterNode& node, const std::string& own);

}  // namespace belfry::cli
