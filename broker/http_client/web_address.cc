// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/web_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "common/url.h"
#include "net/reactor/host_port.h"

namespace belfry::http_client {
namespace {

// Excludes spaces and control characters, which could end the request line or inject another line.
bool IsVisible(char c) { return c > ' ' && c < '\x7f'; }

}  // namespace

bool IsWebAddress(std::string_view text) { return text.find("://") != std::string_view::npos; }

StatusOr<WebAddress> WebAddress::Parse(std::string_view text, Plain plain) {
  const std::optional<Url> url = Url::Split(text, Url::Login::kBeforePath);
  if (!url || (url->scheme != "https" && url->scheme != "http")) {
    return InvalidArgument("does not start with https://");
  }
  if (!std::all_of(text.begin(), text.end(), &IsVisible) || text.find('#') != text.npos) {
    return InvalidArgument(
        "has characters that are not allowed in a URL; percent-encode them, as in %20");
  }
  if (url->user) return InvalidArgument("contains a user name or password, which is not supported");
  WebAddress address;
  address.plain = plain;
  address.tls = url->scheme == "https";
  address.target = url->rest.starts_with('/') ? url->rest : "/" + url->rest;
  address.server = url->hosts;
  const UrlHost server = UrlHost::Split(url->hosts);
  const uint16_t port = server.PortOr(address.tls ? 443 : 80).value_or(0);
  address.host_port = fmt::format("{}:{}", server.host, port);
  const bool sound = server.host.find_first_of("[]") == std::string::npos
                         ? !server.host.empty()
                         : reactor::HostPort::Parse(address.host_port).ok();
  if (!sound || port == 0) {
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

}  // namespace belfry::http_client
