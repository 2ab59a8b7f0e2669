// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/credentials.h"

#include <absl/strings/escaping.h>
#include <absl/strings/match.h>

#include <algorithm>

namespace belfry::auth {
namespace {

// Of all that a scheme is followed by.
std::string_view Rest(std::string_view header, std::string_view scheme) {
  if (!absl::StartsWithIgnoreCase({header.data(), header.size()}, {scheme.data(), scheme.size()})) {
    return {};
  }
  header.remove_prefix(scheme.size());
  header.remove_prefix(std::min(header.find_first_not_of(' '), header.size()));
  return header;
}

}  // namespace

StatusOr<Credentials> ParseAuthorization(std::string_view header) {
  Credentials credentials;
  if (header.empty()) return credentials;
  if (const std::string_view token = Rest(header, "Bearer "); !token.empty()) {
    credentials.token = token;
    return credentials;
  }
  const std::string_view basic = Rest(header, "Basic ");
  std::string pair;
  const bool decoded = !basic.empty() && absl::Base64Unescape({basic.data(), basic.size()}, &pair);
  const size_t colon = pair.find(':');
  if (!decoded || colon == std::string::npos || colon == 0) {
    return InvalidArgument(
        "authorization must be \"Basic \" with the base64 of user:password, or \"Bearer \" with a "
        "token");
  }
  credentials.user = pair.substr(0, colon);
  credentials.password = pair.substr(colon + 1);
  return credentials;
}

}  // namespace belfry::auth
