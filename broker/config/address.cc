// SPDX-License-Identifier: Apache-2.0
#include "broker/config/address.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

namespace belfry::config {
namespace {

bool ParseIpv4(const std::string& host, in_addr& out) {
  return inet_pton(AF_INET, host.c_str(), &out) == 1;
}

bool ParseIpv6(const std::string& host, in6_addr& out) {
  return inet_pton(AF_INET6, host.c_str(), &out) == 1;
}

// As a resolver takes it. One that ends in a number would be a mistyped address.
bool IsHostName(std::string_view host) {
  constexpr size_t kHostNameBytesMax = 253;
  const auto is_letter = [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; };
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (host.empty() || host.size() > kHostNameBytesMax || host.front() == '-') return false;
  std::string_view last = host;
  if (last.back() == '.') last.remove_suffix(1);
  last.remove_prefix(last.rfind('.') + 1);
  return !std::all_of(last.begin(), last.end(), is_digit) &&
         std::all_of(host.begin(), host.end(), [&](char c) {
           return is_letter(c) || is_digit(c) || c == '.' || c == '-' || c == '_';
         });
}

}  // namespace

StatusOr<Address> ParseAddress(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return InvalidArgument("the port is missing");
  std::string_view host = text.substr(0, colon);
  const std::string_view port_text = text.substr(colon + 1);

  Address address;
  const char* port_end = port_text.data() + port_text.size();
  const auto [end, error] = std::from_chars(port_text.data(), port_end, address.port);
  if (error != std::errc() || end != port_end) {
    return InvalidArgument("the port is not a number from 0 to 65535");
  }

  if (host.empty()) return InvalidArgument("the host is missing");
  if (host.front() == '[') {
    if (host.back() != ']') return InvalidArgument("the closing bracket of the host is missing");
    address.host = std::string(host.substr(1, host.size() - 2));
    in6_addr ignored;
    if (!ParseIpv6(address.host, ignored)) {
      return InvalidArgument("the host in brackets is not an IPv6 address");
    }
    return address;
  }
  if (host.find(':') != std::string_view::npos) {
    return InvalidArgument("an IPv6 host needs brackets");
  }
  address.host = std::string(host);
  in_addr ignored;
  if (!ParseIpv4(address.host, ignored)) {
    return InvalidArgument(
        "the host is not a numeric IP address; names are not resolved here, so write 127.0.0.1 for "
        "localhost");
  }
  return address;
}

StatusOr<Address> TcpAddressOf(std::string_view listener) {
  return ParseAddress(ListenAddresses::Of(listener).tcp);
}

StatusOr<Address> ParseHostPort(std::string_view text) {
  const size_t colon = std::min(text.rfind(':'), text.size());
  const std::string_view host = text.substr(0, colon);
  const bool is_name = IsHostName(host);
  // The rest is as with an address, whatever that is.
  StatusOr<Address> address =
      ParseAddress(is_name ? "127.0.0.1" + std::string(text.substr(colon)) : text);
  if (!address.ok()) return address;
  if (address->port == 0) return InvalidArgument("nothing can connect to port 0");
  if (is_name) address->host = std::string(host);
  return address;
}

bool IsLoopback(const Address& address) {
  in_addr v4;
  if (ParseIpv4(address.host, v4)) return (ntohl(v4.s_addr) >> 24) == 127;
  in6_addr v6;
  if (!ParseIpv6(address.host, v6)) return false;
  if (IN6_IS_ADDR_LOOPBACK(&v6)) return true;
  return IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127;
}

bool IsAnyInterface(const Address& address) {
  in_addr v4;
  if (ParseIpv4(address.host, v4)) return v4.s_addr == INADDR_ANY;
  in6_addr v6;
  return ParseIpv6(address.host, v6) && IN6_IS_ADDR_UNSPECIFIED(&v6);
}

}  // namespace belfry::config
