// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/host_port.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/un.h>

#include <cstring>

#include "common/check.h"
#include "common/ip_address.h"
#include "common/unix_address.h"

namespace belfry::reactor {

StatusOr<HostPort> HostPort::Parse(std::string_view text) {
  const StatusOr<IpAddress> address = ParseIpAddress(text);
  if (address.ok()) return HostPort{address->host, address->port, text.starts_with('[')};
  return InvalidArgument(
      fmt::format("\"{}\" is not an address; write it as 127.0.0.1:7450 or [::1]:7450", text));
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

bool IsLoopback(std::string_view host) { return IsLoopbackHost(std::string(host)); }

bool IsOnThisMachine(std::string_view address) {
  return IsUnixAddress(address) || IsLoopback(HostOf(address));
}

}  // namespace belfry::reactor
