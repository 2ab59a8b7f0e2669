// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/host_port.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/un.h>

#include <charconv>
#include <cstring>

#include "common/check.h"
#include "common/unix_address.h"

namespace belfry::reactor {
namespace {

Status Malformed(std::string_view text) {
  return InvalidArgument(
      fmt::format("\"{}\" is not an address; write it as 127.0.0.1:7450 or [::1]:7450", text));
}

}  // namespace

StatusOr<HostPort> HostPort::Parse(std::string_view text) {
  HostPort parsed;
  std::string_view port;
  if (!text.empty() && text.front() == '[') {
    const size_t close = text.find("]:");
    if (close == std::string_view::npos) return Malformed(text);
    parsed.v6 = true;
    parsed.host = text.substr(1, close - 1);
    port = text.substr(close + 2);
  } else {
    const size_t colon = text.find(':');
    if (colon == std::string_view::npos) return Malformed(text);
    parsed.host = text.substr(0, colon);
    port = text.substr(colon + 1);
  }
  unsigned char address[sizeof(in6_addr)];
  if (inet_pton(parsed.v6 ? AF_INET6 : AF_INET, parsed.host.c_str(), address) != 1) {
    return Malformed(text);
  }
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), parsed.port);
  if (error != std::errc() || end != port.data() + port.size()) return Malformed(text);
  return parsed;
}

std::string HostPort::ToString() const {
  if (is_unix) return std::string(kUnixScheme) + host;
  return v6 ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

HostPort HostPort::FromSockaddr(const sockaddr_storage& storage) {
  if (storage.ss_family == AF_UNIX) {
    const auto& local = reinterpret_cast<const sockaddr_un&>(storage);
    return Unix({local.sun_path, strnlen(local.sun_path, sizeof(local.sun_path))});
  }
  HostPort parsed;
  char text[INET6_ADDRSTRLEN] = "";
  if (storage.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(storage);
    parsed.v6 = true;
    parsed.port = ntohs(v6.sin6_port);
    inet_ntop(AF_INET6, &v6.sin6_addr, text, sizeof(text));
  } else {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(storage);
    parsed.port = ntohs(v4.sin_port);
    inet_ntop(AF_INET, &v4.sin_addr, text, sizeof(text));
  }
  parsed.host = text;
  return parsed;
}

socklen_t HostPort::ToSockaddr(sockaddr_storage& storage) const {
  std::memset(&storage, 0, sizeof(storage));
  if (is_unix) {
    auto* address = reinterpret_cast<sockaddr_un*>(&storage);
    address->sun_family = AF_UNIX;
    BELFRY_CHECK(IsUnixPath(host));
    host.copy(address->sun_path, host.size());
    return sizeof(*address);
  }
  if (v6) {
    auto* address = reinterpret_cast<sockaddr_in6*>(&storage);
    address->sin6_family = AF_INET6;
    address->sin6_port = htons(port);
    BELFRY_CHECK(inet_pton(AF_INET6, host.c_str(), &address->sin6_addr) == 1);
    return sizeof(*address);
  }
  auto* address = reinterpret_cast<sockaddr_in*>(&storage);
  address->sin_family = AF_INET;
  address->sin_port = htons(port);
  BELFRY_CHECK(inet_pton(AF_INET, host.c_str(), &address->sin_addr) == 1);
  return sizeof(*address);
}

std::string_view HostOf(std::string_view address) {
  std::string_view host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  return host;
}

bool IsLoopback(std::string_view host) {
  const std::string terminated(host);
  in_addr v4;
  if (inet_pton(AF_INET, terminated.c_str(), &v4) == 1) return (ntohl(v4.s_addr) >> 24) == 127;
  in6_addr v6;
  if (inet_pton(AF_INET6, terminated.c_str(), &v6) != 1) return false;
  if (IN6_IS_ADDR_LOOPBACK(&v6)) return true;
  return IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127;
}

bool IsOnThisMachine(std::string_view address) {
  return IsUnixAddress(address) || IsLoopback(HostOf(address));
}

}  // namespace belfry::reactor
