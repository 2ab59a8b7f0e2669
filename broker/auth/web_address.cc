// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/web_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "broker/config/value_text.h"
#include "net/reactor/host_port.h"

namespace belfry::auth {
namespace {

constexpr std::string_view kSecure = "https://";
constexpr std::string_view kPlain = "http://";

// What could end the line of a request, or begin another one.
bool IsVisible(char c) { return c > ' ' && c < '\x7f'; }

}  // namespace

bool IsWebAddress(std::string_view text) { return text.find("://") != std::string_view::npos; }

StatusOr<WebAddress> WebAddress::Parse(std::string_view text, Plain plain) {
  WebAddress address;
  address.plain = plain;
  address.tls = text.starts_with(kSecure);
  if (!address.tls && !text.starts_with(kPlain)) {
    return InvalidArgument("does not start with https://");
  }
  if (!std::all_of(text.begin(), text.end(), &IsVisible) || text.find('#') != text.npos) {
    return InvalidArgument(
        "has characters that are not allowed in a URL; percent-encode them, as in %20");
  }
  text.remove_prefix(address.tls ? kSecure.size() : kPlain.size());
  const size_t end = std::min(text.find_first_of("/?"), text.size());
  address.target = text.substr(end);
  if (!address.target.starts_with('/')) address.target.insert(0, "/");

  const std::string_view server = text.substr(0, end);
  address.server = server;
  if (server.find('@') != server.npos) {
    return InvalidArgument("contains a user name or password, which is not supported");
  }
  // The colons of an IPv6 address stand in brackets.
  const size_t colon = server.find(':', server.find(']') == server.npos ? 0 : server.find(']'));
  const std::string_view bare = server.substr(0, colon);
  std::string port = address.tls ? "443" : "80";
  if (colon != server.npos) port = server.substr(colon + 1);
  const uint64_t number = config::ParseInteger(port).value_or(0);
  address.host_port = fmt::format("{}:{}", bare, number);
  const bool sound = bare.find_first_of("[]") == bare.npos
                         ? !bare.empty()
                         : reactor::HostPort::Parse(address.host_port).ok();
  if (!sound || number == 0 || number > UINT16_MAX) {
    return InvalidArgument(
        "has no valid host and port, as in https://login.example:8443/keys.json");
  }
  address.host = reactor::HostOf(address.host_port);
  if (address.tls || plain == Plain::kAnywhere || address.host == "localhost" ||
      reactor::IsLoopback(address.host)) {
    return address;
  }
  return InvalidArgument(
      "uses http://, so an attacker could replace the keys in transit; use https://");
}

}  // namespace belfry::auth
