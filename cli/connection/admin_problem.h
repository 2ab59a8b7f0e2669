// SPDX-License-Identifier: Apache-2.0
//
// What to say when a question to the Admin service failed.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::cli {

// Marks a status as one that the server has sent, and tests for that mark. UNAVAILABLE alone does
// not tell a node that cannot do something now from a node that cannot be reached.
Status AsAnswer(Status status);
bool IsAnswer(const Status& status);
// Whether the call failed because no server answered.
bool IsNoResponse(const Status& status);

// Why a call found no connection and, after a semicolon, what that mostly means for the options.
std::string ConnectFailure(std::string_view text, bool tls);

// Why a command cannot call this node of the cluster, and what to do.
std::string NoClientAddress(std::string_view node_id);

// "what is wrong; what to do", safe to show, without "belfry: ".
std::string AdminProblem(const Status& status);

}  // namespace belfry::cli
