// SPDX-License-Identifier: Apache-2.0
//
// What people type who know nats, redis-cli or the tools of Kafka: their words for our commands,
// and what to do instead of those that we have not. They stand in no list of commands: --help and
// the manual page name some in one line.
//
// Threads: pure functions.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::cli {

// The words behind "belfry" with our command in the place of theirs: "publish a b" becomes "pub a
// b", "help pub" becomes "pub --help". `takes_value` knows the options that may stand before the
// command, as "--server".
std::vector<std::string> InOurWords(std::vector<std::string> words,
                                    const std::function<bool(const std::string&)>& takes_value);

// Those in the place of a command of `group` (empty: of belfry itself), for the nearest to a typo.
std::vector<std::string> OtherWordsIn(std::string_view group);
// "topic list" is "topics"; what is ours already stays.
std::string OurCommand(std::string_view command);

// What to do instead of a command ("monitor", "stream purge") or an option ("--since"). Empty: that
// is not known either.
std::string_view InsteadOf(std::string_view command_or_option);

}  // namespace belfry::cli
