// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/base64url.h"

#include <absl/strings/escaping.h>

namespace belfry::auth {

std::optional<std::string> DecodeBase64Url(std::string_view text) {
  const absl::string_view digits(text.data(), text.size());
  std::string bytes;
  // The library also takes padding and spaces, but each text of bytes must have one form.
  const bool is_canonical =
      absl::WebSafeBase64Unescape(digits, &bytes) && absl::WebSafeBase64Escape(bytes) == digits;
  return is_canonical ? std::optional(std::move(bytes)) : std::nullopt;
}

}  // namespace belfry::auth
