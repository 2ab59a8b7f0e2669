// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/standard_input.h"

#include <cstdio>

namespace belfry::cli {
namespace {

// What one message may be at most, whatever the broker is set to.
constexpr size_t kPayloadBytesMax = size_t{64} << 20;

}  // namespace

StatusOr<std::string> ReadStandardInput() {
  std::string text;
  char buffer[64 * 1024];
  size_t got = 0;
  while ((got = std::fread(buffer, 1, sizeof buffer, stdin)) > 0) {
    text.append(buffer, got);
    if (text.size() > kPayloadBytesMax) {
      return InvalidArgument(
          "standard input exceeds 64 MiB; send less, or use --lines to publish each line "
          "separately");
    }
  }
  // What was read is not the whole message.
  if (std::ferror(stdin) != 0) return InvalidArgument(std::string(kCannotRead));
  return text;
}

}  // namespace belfry::cli
