// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/same_origin.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/origin.h"
#include "broker/observability/escape.h"
#include "common/local_host.h"

namespace belfry::frontend::http {
namespace {

bool IsListed(std::string_view origin, const std::vector<std::string>& origins) {
  return std::ranges::any_of(origins, [origin](const std::string& allowed) {
    return allowed != "*" && config::OriginMatches(allowed, origin);
  });
}

Status NotListed(std::string_view origin) {
  return MakeStatus(
      StatusCode::kPermissionDenied,
      fmt::format("this node does not know {} as an address of its console; if it is one, add it "
                  "to console.origins",
                  observability::TextField(origin)));
}

}  // namespace

bool IsOwnHost(std::string_view host, const std::vector<std::string>& origins) {
  return IsLocalOrAddress(std::string(host)) ||
         std::ranges::any_of(origins, [host](const std::string& allowed) {
           return allowed != "*" && config::OriginMatches(config::HostOfOrigin(allowed), host);
         });
}

Status CheckSameOrigin(const belfry::http::Request& request,
                       const std::vector<std::string>& origins) {
  // Browsers send this header to HTTPS and to localhost, and no proxy changes what it means.
  if (const std::string_view site = request.Header("sec-fetch-site"); !site.empty()) {
    if (site == "same-origin") return {};
    return MakeStatus(StatusCode::kPermissionDenied, "only the console's own page may call this");
  }
  const std::string_view origin = request.Header("origin");
  const std::string_view host = config::HostOfOrigin(origin);
  const bool is_own = origin.empty() || host == request.Header("host") ||
                      host == request.Header("x-forwarded-host") || IsListed(origin, origins);
  return is_own ? Status() : NotListed(origin);
}

Status CheckNotRebound(const belfry::http::Request& request,
                       const std::vector<std::string>& origins) {
  const std::string_view origin = request.Header("origin");
  if (origin.empty()) {
    const std::string_view host = request.Header("host");
    return IsOwnHost(host, origins) ? Status() : NotListed(fmt::format("http://{}", host));
  }
  // With HTTPS, the proxy's certificate has vouched for the name.
  const bool is_own = origin.starts_with("https://") || IsListed(origin, origins) ||
                      IsLocalOrAddress(std::string(config::HostOfOrigin(origin)));
  return is_own ? Status() : NotListed(origin);
}

}  // namespace belfry::frontend::http
