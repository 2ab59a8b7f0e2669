// SPDX-License-Identifier: Apache-2.0
//
// The address of a Unix socket as text: "unix:/run/belfry/grpc.sock", "unix:relative.sock", gRPC's
// "unix:///run/belfry/grpc.sock", or an absolute path alone.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "common/trimmed.h"

namespace belfry {

inline constexpr std::string_view kUnixScheme = "unix:";
// What sockaddr_un holds.
inline constexpr size_t kUnixPathBytesMax = 107;
inline constexpr std::string_view kUnixPathRule = "the path of a Unix socket has 1 to 107 bytes";

// None: another kind of address. "unix:7450" is a port of a host named unix.
inline std::optional<std::string_view> UnixPathOf(std::string_view address) {
  if (address.starts_with('/')) return address;
  if (!address.starts_with(kUnixScheme)) return std::nullopt;
  address.remove_prefix(kUnixScheme.size());
  if (address.starts_with("//")) return address.substr(2);
  const bool is_port = !address.empty() && address.find_first_not_of("0123456789") == address.npos;
  return is_port ? std::nullopt : std::optional(address);
}

inline bool IsUnixAddress(std::string_view address) { return UnixPathOf(address).has_value(); }

inline bool IsUnixPath(std::string_view path) {
  return !path.empty() && path.size() <= kUnixPathBytesMax && path.find('\0') == path.npos;
}

// What a listener may be given: a TCP address, a Unix socket, or one of each with a comma between.
struct ListenAddresses {
  static ListenAddresses Of(std::string_view text) {
    const size_t comma = text.find(',');
    if (comma == text.npos)
      return IsUnixAddress(text) ? ListenAddresses{{}, UnixPathOf(text)}
                                 : ListenAddresses{text, {}};
    const std::string_view first = Trimmed(text.substr(0, comma));
    const std::string_view second = Trimmed(text.substr(comma + 1));
    const bool is_pair = !first.empty() && !second.empty() && second.find(',') == text.npos &&
                         IsUnixAddress(first) != IsUnixAddress(second);
    // Anything else fails as a TCP address.
    if (!is_pair) return {text, {}};
    return IsUnixAddress(first) ? ListenAddresses{second, UnixPathOf(first)}
                                : ListenAddresses{first, UnixPathOf(second)};
  }

  std::string_view tcp;  // empty: none
  std::optional<std::string_view> path;
};

}  // namespace belfry
