// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/question.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cstdio>

namespace belfry::cli {

bool CanAsk() { return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1; }

bool Confirmed(const GlobalOptions& global, const std::string& what) {
  fmt::print(stderr, "belfry: on {}, {}. Continue? [y/N] ", fmt::join(global.servers, " or "),
             what);
  std::fflush(stderr);
  char answer[16];
  if (std::fgets(answer, sizeof answer, stdin) == nullptr) return false;
  return answer[0] == 'y' || answer[0] == 'Y';
}

}  // namespace belfry::cli
