// SPDX-License-Identifier: Apache-2.0
//
// Where a listener binds: "host:port", with an IPv6 host in brackets as "[::1]:7450". The host is
// always said ("0.0.0.0" or "[::]" for every interface), because a forgotten host must not open a
// broker to the network. It is numeric: a listener that binds to whatever a name server says today
// would not be what its operator wrote, so the listeners take no names. Port 0 lets the system
// choose.
//
// Threads: Immutable values. How it fails: ParseAddress returns INVALID_ARGUMENT with what is
// wrong.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/ip_address.h"
#include "common/status.h"
#include "common/unix_address.h"

namespace belfry::config {

using Address = IpAddress;

inline StatusOr<Address> ParseAddress(std::string_view text) { return ParseIpAddress(text); }

// The TCP address of a listener that may also have a Unix socket. Fails if it has none.
StatusOr<Address> TcpAddressOf(std::string_view listener);

// Where to connect to: as above, or with a name for a host ("belfry.internal:7451"); port 0 is
// none.
StatusOr<Address> ParseHostPort(std::string_view text);

// True only for what cannot be reached from another machine: 127.0.0.0/8 and ::1 (also as
// ::ffff:127.x.x.x).
inline bool IsLoopback(const Address& address) { return IsLoopbackHost(address.host); }

// True for 0.0.0.0 and ::, which a listener takes for every interface of its machine.
inline bool IsAnyInterface(const Address& address) { return IsAnyInterfaceHost(address.host); }

// Adds the name of the setting listen.NAME to a listener's error.
Status OfListener(std::string_view name, const Status& status, std::string_view fix_if_taken = {});

}  // namespace belfry::config
