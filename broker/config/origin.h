// SPDX-License-Identifier: Apache-2.0
//
// An entry of web.origins or console.origins, as people write it and as browsers send it.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace belfry::config {

// In lower case, with a scheme, and without a path or the scheme's usual port. "*" may stand for
// the whole, for the port, or for the subdomains of a domain. INVALID_ARGUMENT: no browser sends
// such an origin, and the end of a sentence says why.
StatusOr<std::string> ParseOrigin(std::string_view text);

// Those of the entries that are origins.
std::vector<std::string> ValidOrigins(const std::vector<std::string>& entries);

// "https://shop.example:8443" is "shop.example:8443".
inline std::string_view HostOfOrigin(std::string_view origin) {
  const size_t scheme = origin.find("://");
  return scheme == std::string_view::npos ? origin : origin.substr(scheme + 3);
}

// `allowed`: of ParseOrigin, but not "*"; or both without their schemes.
bool OriginMatches(std::string_view allowed, std::string_view origin);

}  // namespace belfry::config
