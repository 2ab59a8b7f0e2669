// SPDX-License-Identifier: Apache-2.0
#include "cli/pem_file.h"

#include <fmt/format.h>

#include <cstdio>

#include "cli/text.h"

namespace belfry::cli {
namespace {

// Credentials are small; this stops at a device or a log given by mistake.
constexpr size_t kPemBytesMax = 1 << 20;

}  // namespace

StatusOr<std::string> ReadPem(const std::string& path) {
  std::string text;
  if (path.empty()) return text;
  std::FILE* file = std::fopen(path.c_str(), "rb");
  if (file == nullptr) {
    return NotFound(
        fmt::format("cannot read {}; check the path and its permissions", TerminalText(path)));
  }
  char buffer[4096];
  size_t got = 0;
  while (text.size() <= kPemBytesMax && (got = std::fread(buffer, 1, sizeof buffer, file)) > 0) {
    text.append(buffer, got);
  }
  std::fclose(file);
  if (text.empty() || text.size() > kPemBytesMax) {
    return InvalidArgument(fmt::format("{} is not a PEM file; check the path", TerminalText(path)));
  }
  return text;
}

}  // namespace belfry::cli
