// SPDX-License-Identifier: Apache-2.0
//
// Formats a client's identity and permissions, as text and as JSON.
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

// Returns a line such as "chat may publish rooms.1: rooms.> (user chat)". `user` is empty if the
// broker has no users.
std::string CanText(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer, const Style& style);
std::string CanJson(const std::string& user, const CanCommand& asked,
                    const v1::CheckRightResponse& answer);

}  // namespace belfry::cli
