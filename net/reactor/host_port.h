// SPDX-License-Identifier: Apache-2.0
//
// A numeric socket address as text: "127.0.0.1:7450", "[::1]:7450", "0.0.0.0:0". Names are not
// looked up: a listener that binds to whatever a name server says today would not be what its
// operator wrote. It may also hold the path of a Unix socket, which Parse does not take.
//
// Threads: Immutable value. Fails: Parse returns INVALID_ARGUMENT saying what was expected.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::reactor {

struct HostPort {
  std::string host;  // without brackets
  uint16_t port = 0;
  bool v6 = false;
  bool is_unix = false;  // `host` is its path

  static HostPort Unix(std::string_view path) {
    return {.host = std::string(path), .is_unix = true};
  }
  static StatusOr<HostPort> Parse(std::string_view text);
  std::string ToString() const;

  // As the system's calls have it: AF_INET, AF_INET6 or AF_UNIX.
  static HostPort FromSockaddr(const sockaddr_storage& storage);
  socklen_t ToSockaddr(sockaddr_storage& storage) const;

  bool operator==(const HostPort&) const = default;
  // 0.0.0.0 or ::, where a listener serves every interface.
  bool any_interface() const { return host == "0.0.0.0" || host == "::"; }
};

// The host of "host:port", without brackets.
std::string_view HostOf(std::string_view address);

// 127.0.0.0/8, ::1 and the v4-mapped form of the former. `host` without brackets.
bool IsLoopback(std::string_view host);
inline bool IsLoopback(const HostPort& address) { return IsLoopback(address.host); }

// A peer at that address is on this machine: on loopback, or on a Unix socket.
bool IsOnThisMachine(std::string_view address);

}  // namespace belfry::reactor
