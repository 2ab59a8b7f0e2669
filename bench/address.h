// SPDX-License-Identifier: Apache-2.0
//
// Where a server listens.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <string>

namespace belfry::bench {

struct Address {
  std::string host;
  uint16_t port = 0;  // 0: `host` is the path of a Unix socket
};

}  // namespace belfry::bench
