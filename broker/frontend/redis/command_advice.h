// SPDX-License-Identifier: Apache-2.0
//
// Advice for operators about Redis commands that Belfry does not implement.
//
// Threads: a pure function.
#pragma once

#include <string_view>

namespace belfry::frontend::redis {

// `command` is in lower case, and a subcommand is written as "client|list". Returns an empty string
// for commands that clients send to every server and can do without.
std::string_view AdviceOn(std::string_view command);

}  // namespace belfry::frontend::redis
