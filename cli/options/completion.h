// SPDX-License-Identifier: Apache-2.0
//
// Shell completion. The scripts for zsh and fish pass the command line to `belfry __complete`, and
// offer the lines that it prints. That for bash has the commands and options in it, and asks only
// for names.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/options/command_reference.h"

namespace belfry::cli {

inline constexpr std::string_view kCompleteCommand = "__complete";
// Its exit code if the shell is to offer files.
inline constexpr int kCompleteFiles = 4;

std::string BashCompletion(const CommandReference& belfry);
std::string ZshCompletion();
std::string FishCompletion();

struct Completions {
  enum class Names : uint8_t { kNone, kFiles, kTopics, kGroups, kContexts };

  // Those that begin with the last word.
  std::vector<std::string> words{};
  // What else fits there.
  Names names = Names::kNone;
  // The options of every command that the line has, with their values.
  std::vector<std::string> global_options{};
};
// `words`: after "belfry", up to the one that is being typed, which may be empty.
Completions Complete(const CommandReference& belfry, const std::vector<std::string>& words);

}  // namespace belfry::cli
