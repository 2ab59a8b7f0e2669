// SPDX-License-Identifier: Apache-2.0
//
// Who somebody is to the broker, and what it may do, as people and as scripts read it.
//
// Threads: pure functions.
#pragma once

#include <string>

#include "belfry/v1/admin.pb.h"
#include "cli/options/options.h"
#include "cli/terminal/style.h"

namespace belfry::cli {

std::string WhoAmIText(const v1::WhoAmIResponse& who, int64_t now_unix_ms, const Style& style);
std::string WhoAmIJson(const v1::WhoAmIResponse& who);

// "chat may publish rooms.1: rooms.> (user chat)". `user`: empty if the broker has no users.
std::string CanText(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer, const Style& style);
std::string CanJson(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer);

}  // namespace belfry::cli
