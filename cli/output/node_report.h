// SPDX-License-Identifier: Apache-2.0
//
// How what a node says about itself (Admin.GetNode) is shown.
//
// Threads: pure functions.
#pragma once

#include <string>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"

namespace belfry::cli {

// "12.0 MiB of 1.0 GiB (1 %)".
std::string MemoryText(const v1::NodeStatus& node);

// Several lines, each with its line break. `server` is the address that was asked; `copies`: of
// topics that the node keeps with others; null: unknown, or shown beside this.
std::string NodeText(const v1::NodeStatus& node, const std::string& server, const Style& style,
                     const v1::NodeCopies* copies = nullptr);
std::string NodeJson(const v1::NodeStatus& node, const std::string& server,
                     const v1::NodeCopies* copies = nullptr);

}  // namespace belfry::cli
