// SPDX-License-Identifier: Apache-2.0
//
// What belfryd was asked to do.
//
// Threads: a value. Errors: Parse prints help, version or what is wrong (to stderr) and tells the
// exit status: 2 for wrong usage.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/config/load.h"

namespace belfry::daemon {

struct CommandLine {
  std::optional<std::string> config_path;
  std::vector<std::string> sets;
  std::optional<std::string> ports_path;
  config::Surroundings surroundings;
  bool dev = false;
  bool check_config = false;
  bool print_config = false;
  bool reload = false;
  // Asked by `belfry restore` alone: see store/backup/restoring.h.
  std::optional<std::string> restored_path;
  // With it: see store/backup/idempotency_key_list.h.
  std::optional<std::string> restored_filter;
};

// The command line, or the status to exit with at once.
std::variant<CommandLine, int> ParseCommandLine(int argc, char** argv);

}  // namespace belfry::daemon
