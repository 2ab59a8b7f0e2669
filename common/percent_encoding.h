// SPDX-License-Identifier: Apache-2.0
//
// Bytes as %XX, for URLs and for gRPC's status messages (RFC 3986, section 2.1).
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace belfry {

// Encodes every byte for which `is_plain` returns false.
std::string PercentEncode(std::string_view text, bool (*is_plain)(unsigned char));

// A % without two hexadecimal digits stands for itself. Callers that refuse such text pass
// `stray_at`, which becomes the index of the first one, or npos.
std::string PercentDecode(std::string_view text, size_t* stray_at = nullptr);

}  // namespace belfry
