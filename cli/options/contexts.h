// SPDX-License-Identifier: Apache-2.0
//
// Named sets of connection options, in $XDG_CONFIG_HOME/belfry or ~/.config/belfry:
//
//     contexts/NAME      a line for each option: "server = 10.0.0.1:7450"
//     current-context    the name of the context that applies without --context
//
// Threads: Confined to the main thread. Errors: a Status that says what to do.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace belfry::cli {

// The options that a context can set, without their dashes.
inline constexpr std::array<std::string_view, 7> kContextOptions = {
    "server", "tls-ca", "tls-cert", "tls-key", "user", "password-file", "token-file"};
// Maps option names to values.
using Context = std::map<std::string, std::string, std::less<>>;

StatusOr<std::string> ParseContextName(const std::string& name);

// Returns the names in sorted order.
std::vector<std::string> ListContexts();
StatusOr<Context> ReadContext(const std::string& name);
// Writes a file that only the user can read. Relative paths are stored as absolute paths.
Status WriteContext(const std::string& name, const Context& context);
Status DeleteContext(const std::string& name);

// Returns an empty string if there is no current context, or if its name cannot be read.
std::string CurrentContext();
// Like CurrentContext, but an unreadable file is an error. For commands that connect.
StatusOr<std::string> ReadCurrentContext();
Status SetCurrentContext(const std::string& name);

}  // namespace belfry::cli
