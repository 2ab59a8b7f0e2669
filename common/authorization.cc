// SPDX-License-Identifier: Apache-2.0
#include "common/authorization.h"

#include <algorithm>

#include "common/base64.h"

namespace belfry {

StatusOr<std::string> PasswordAuthorization(std::string_view user, std::string_view password) {
  const auto ends_a_name = [](char c) {
    return c == ':' || static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
  };
  if (user.empty() || std::any_of(user.begin(), user.end(), ends_a_name)) {
    return InvalidArgument("a user name must not be empty or contain ':' or control characters");
  }
  return "Basic " + Base64(std::string(user).append(":").append(password));
}

StatusOr<std::string> TokenAuthorization(std::string_view token) {
  const auto visible = [](char c) { return c > 0x20 && c < 0x7f; };
  if (token.empty() || !std::all_of(token.begin(), token.end(), visible)) {
    return InvalidArgument(
        "a token must not be empty, and may contain only visible ASCII characters");
  }
  return std::string("Bearer ").append(token);
}

}  // namespace belfry
