// SPDX-License-Identifier: Apache-2.0
//
// Declares the options of every command, which say where the broker is and who asks, and the
// commands that keep them under a name. Each option comes from the first of these that has it:
//
//     the command line; the context of --context; the variables; the current context
//
// A context stands for one broker: that of --context replaces all variables, and the current one
// does not apply if a server is given in another way.
//
// Threads: Confined to its caller.
#pragma once

#include "cli/options/command_tree.h"

namespace belfry::cli {

void AddGlobalOptions(CLI::App& app, Parsed& parsed);
void AddContexts(CLI::App& app, Parsed& parsed);

}  // namespace belfry::cli
