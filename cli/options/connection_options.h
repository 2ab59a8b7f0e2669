// SPDX-License-Identifier: Apache-2.0
//
// Declares the global options, which give the broker's address and the credentials, and the
// commands that save them as named contexts. Each option comes from the first source that sets it:
//
//     the command line; the context of --context; the environment; the current context
//
// A context describes one broker. So --context overrides all environment variables, and the current
// context does not apply if a server is given in another way.
//
// Threads: Confined to its caller.
#pragma once

#include "cli/options/command_tree.h"

namespace belfry::cli {

void AddGlobalOptions(CLI::App& app, Parsed& parsed);
void AddContexts(CLI::App& app, Parsed& parsed);

}  // namespace belfry::cli
