// SPDX-License-Identifier: Apache-2.0
//
// Aliases for users of nats, redis-cli and the Kafka tools: their words for Belfry's commands, and
// advice for commands that Belfry lacks. Aliases appear in no list of commands; --help and the
// manual page mention a few in one line.
//
// Threads: pure functions.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::cli {

// Replaces an alias in the arguments with the Belfry command: "publish a b" becomes "pub a b", and
// "help pub" becomes "pub --help". `takes_value` identifies the options before the command that
// take a value, such as "--server".
std::vector<std::string> InOurWords(std::vector<std::string> words,
                                    const std::function<bool(const std::string&)>& takes_value);

// Returns the aliases for the subcommands of `group`, or of belfry itself if `group` is empty. Used
// to suggest a correction for a typo.
std::vector<std::string> OtherWordsIn(std::string_view group);
// Translates an alias such as "topic list" to "topics". Returns anything else unchanged.
std::string OurCommand(std::string_view command);

// Returns what to do instead of a command ("monitor", "stream purge") or an option ("--since").
// Returns an empty string if there is no advice.
std::string_view InsteadOf(std::string_view command_or_option);

}  // namespace belfry::cli
