// SPDX-License-Identifier: Apache-2.0
//
// Named sets of connection options, in $XDG_CONFIG_HOME/belfry or ~/.config/belfry:
//
//     contexts/NAME      a line for each option: "server = 10.0.0.1:7450"
//     current-context    the name of the one that applies without --context
//
// Threads: Confined to the main thread. Errors: each says what to do.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace belfry::cli {

// Options without their dashes.
inline constexpr std::array<std::string_view, 7> kContextOptions = {
    "server", "tls-ca", "tls-cert", "tls-key", "user", "password-file", "token-file"};
// By option.
using Context = std::map<std::string, std::string, std::less<>>;

StatusOr<std::string> ParseContextName(const std::string& name);

// Sorted.
std::vector<std::string> ListContexts();
StatusOr<Context> ReadContext(const std::string& name);
// Only the user may read it. Relative paths become absolute.
Status WriteContext(const std::string& name, const Context& context);
Status DeleteContext(const std::string& name);

// Empty: there is none.
std::string CurrentContext();
// The same for a command that connects: an unreadable file is an error.
StatusOr<std::string> ReadCurrentContext();
Status SetCurrentContext(const std::string& name);

}  // namespace belfry::cli
