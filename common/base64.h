// SPDX-License-Identifier: Apache-2.0
//
// Bytes as text: RFC 4648, with padding.
//
// Threads: pure functions.
#pragma once

#include <absl/strings/escaping.h>

#include <string>
#include <string_view>

namespace belfry {

inline std::string Base64(std::string_view bytes) {
  return absl::Base64Escape({bytes.data(), bytes.size()});
}

}  // namespace belfry
