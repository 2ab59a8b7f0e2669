// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/standard_input.h"

#include <cstdio>

namespace belfry::cli {
namespace {

// The maximum size of a message under any broker configuration.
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
  // After a read error the text is incomplete, and must not be used.
  if (std::ferror(stdin) != 0) return InvalidArgument(std::string(kCannotRead));
  return text;
}

}  // namespace belfry::cli
