// SPDX-License-Identifier: Apache-2.0
//
// Digests in lowercase hexadecimal, as signed requests and webhooks have them.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace belfry::auth {

std::string HmacSha256Hex(std::string_view secret, std::string_view text);
// In a time that does not depend on where the signature is wrong.
bool IsHmacSha256Hex(std::string_view signature, std::string_view secret, std::string_view text);
std::string Md5Hex(std::string_view bytes);

}  // namespace belfry::auth
