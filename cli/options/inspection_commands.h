// SPDX-License-Identifier: Apache-2.0
//
// Declares the commands about topics, sessions and deliveries.
//
// Threads: Confined to its caller.
#pragma once

#include "cli/options/command_tree.h"

namespace belfry::cli {

// Adds the commands topics, topic and rules.
void AddTopics(CLI::App& app, Parsed& parsed);
// Adds the commands sessions and session.
void AddSessions(CLI::App& app, Parsed& parsed);
// Adds the commands subscriptions, publishers, why and disk.
void AddDiagnoses(CLI::App& app, Parsed& parsed);

}  // namespace belfry::cli
