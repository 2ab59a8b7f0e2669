// SPDX-License-Identifier: Apache-2.0
//
// The tree of commands and their options, declared once: it is parsed by, and --help, the
// completion script and the man page are made from it.
//
// Lifecycle: parse with it once; parsed() is then what was given.
// Threads: Confined to its owner.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/options/options.h"
#include "common/status.h"

namespace CLI {
class App;
}  // namespace CLI

namespace belfry::cli {

// Each option writes its value here.
struct Parsed {
  Invocation invocation;
  // The first thing that is wrong, and what to write instead.
  Status problem;
  // The command line, for what a variable must not stand in for.
  std::vector<std::string> words;

  void Note(const Status& status) {
    if (problem.ok()) problem = status;
  }
};

class CommandTree {
 public:
  CommandTree();
  ~CommandTree();

  CLI::App& app() { return *app_; }
  // Parses `words`, which begin after the program's name. Throws what CLI11 throws.
  void Parse(const std::vector<std::string>& words);
  // The command that was given, as far as it was: "session kick"; empty: none.
  std::string Given() const;
  // True if Given only groups commands and one of them is still to be named.
  bool GivenIsGroup() const;
  // The commands that may follow what was given, and the options that it takes.
  std::vector<std::string> Commands() const;
  std::vector<std::string> Options() const;
  // Whether that option may stand before the command, and has a value.
  bool TakesValue(const std::string& option) const;
  const Parsed& parsed() const { return parsed_; }

 private:
  Parsed parsed_;
  const std::unique_ptr<CLI::App> app_;
};

}  // namespace belfry::cli
