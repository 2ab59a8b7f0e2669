// SPDX-License-Identifier: Apache-2.0
//
// Threads: a pure function.
#pragma once

#include <string_view>

namespace belfry::core {

// Strips the port, which differs for each connection, from a client's address.
inline std::string_view HostOfClient(std::string_view address) {
  const size_t colon = address.rfind(':');
  const bool has_port =
      colon != std::string_view::npos &&
      address.find_first_not_of("0123456789", colon + 1) == std::string_view::npos;
  return has_port ? address.substr(0, colon) : address;
}

}  // namespace belfry::core
