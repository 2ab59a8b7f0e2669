// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/sender_page.h"

#include <algorithm>

#include "broker/config/origin.h"
#include "common/local_host.h"

namespace belfry::frontend::web {
namespace {

// Of an origin or a host. React Native writes the default port, as pusher-js has it in its URL.
std::string_view WithoutDefaultPort(std::string_view site) {
  const bool may_be_443 = site.ends_with(":443") && !site.starts_with("http://");
  const bool may_be_80 = site.ends_with(":80") && !site.starts_with("https://");
  return may_be_443 || may_be_80 ? site.substr(0, site.rfind(':')) : site;
}

// The port of a page on localhost says nothing about the host of this node.
bool NamesHost(std::string_view allowed, std::string_view host) {
  return !allowed.ends_with(":*") &&
         (config::OriginMatches(config::HostOfOrigin(allowed), host) ||
          config::OriginMatches(config::HostOfOrigin(allowed), WithoutDefaultPort(host)));
}

}  // namespace

SenderPage SenderOf(const Request& request, bool loopback, const WebContext& context) {
  using Trust = SenderPage::Trust;
  const std::string_view origin = request.Header("origin");
  const std::string_view host = request.Header("host");
  const auto has = [&origins = context.origins](const auto& is) {
    return std::any_of(origins.begin(), origins.end(), is);
  };
  const Trust of_others =
      has([](const std::string& each) { return each == "*"; }) ? Trust::kGuest : Trust::kNone;
  const bool is_named = has([host](const std::string& each) { return NamesHost(each, host); });
  // Any site can have a host name that resolves to this machine. Behind a proxy, the host is the
  // name of the site.
  if (loopback && !is_named && !IsLocalOrAddress(std::string(host))) return {of_others, host};
  if (origin.empty()) {
    // Pictures and scripts of other sites come without their origin.
    const bool is_own = request.Header("sec-fetch-site") != "cross-site";
    return {is_own ? Trust::kFull : Trust::kGuest};
  }
  // http://shop.example is another site than https://shop.example. Whether a proxy speaks HTTPS is
  // known if web.origins names the site.
  const bool is_own = config::HostOfOrigin(origin) == host && !is_named &&
                      (!context.has_tls || origin.starts_with("https://"));
  const bool is_known = is_own || has([origin](const std::string& each) {
                          return config::OriginMatches(each, WithoutDefaultPort(origin));
                        });
  return {is_known ? Trust::kFull : of_others, origin};
}

void AddCorsHeaders(const Request& request, const SenderPage& page, Response& response) {
  const std::string_view origin = request.Header("origin");
  if (origin.empty() || page.trust == SenderPage::Trust::kNone) return;
  response.headers.emplace_back("access-control-allow-origin", origin);
  if (page.trust == SenderPage::Trust::kFull) {
    response.headers.emplace_back("access-control-allow-credentials", "true");
  } else {
    // For events.js.
    response.headers.emplace_back("belfry-credentials", "omit");
  }
  response.headers.emplace_back("access-control-expose-headers",
                                "belfry-credentials, last-event-id, link, mercure-last-event-id");
  response.headers.emplace_back("vary", "origin");
}

}  // namespace belfry::frontend::web
