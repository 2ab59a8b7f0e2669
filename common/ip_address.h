// SPDX-License-Identifier: Apache-2.0
//
// A numeric address with a port: "127.0.0.1:7450" or "[::1]:7450". Host names are not accepted.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry {

struct IpAddress {
  std::string host;  // without brackets
  uint16_t port = 0;
};

// Fails with INVALID_ARGUMENT, which says what is wrong without repeating the text.
StatusOr<IpAddress> ParseIpAddress(std::string_view text);

// True for 127.0.0.0/8, ::1 and ::ffff:127.x.x.x, which no other machine can reach.
bool IsLoopbackHost(const std::string& host);
// True for 0.0.0.0 and ::, which stand for every interface of the machine.
bool IsAnyInterfaceHost(const std::string& host);

}  // namespace belfry
