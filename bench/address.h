// SPDX-License-Identifier: Apache-2.0
//
// Where a server listens.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>

#include "common/unix_address.h"

namespace belfry::bench {

struct Address {
  std::string host;
  uint16_t port = 0;  // 0: `host` is the path of a Unix socket
};

// HOST:PORT or unix:PATH.
inline std::optional<Address> ParseAddress(const std::string& text) {
  if (const auto path = UnixPathOf(text)) return Address{std::string(*path)};
  const size_t colon = text.rfind(':');
  if (colon == std::string::npos || colon == 0) return std::nullopt;
  char* end = nullptr;
  const long port = std::strtol(text.c_str() + colon + 1, &end, 10);
  if (*end != '\0' || port < 1 || port > 65535) return std::nullopt;
  return Address{text.substr(0, colon), static_cast<uint16_t>(port)};
}

}  // namespace belfry::bench
