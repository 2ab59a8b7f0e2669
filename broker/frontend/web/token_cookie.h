// SPDX-License-Identifier: Apache-2.0
//
// Reads a page's token from one of the cookies that Mercure publishers set. An EventSource cannot
// send headers.
//
// Threads: a pure function. Source: RFC 6265, section 4.2.
#pragma once

#include <array>
#include <string_view>

namespace belfry::frontend::web {

// The cookie names of Mercure 1.0, of 1.0 over http://, and of 0.x. Earlier names take precedence:
// pages without HTTPS cannot set the first, and a 0.x cookie may be left over.
inline constexpr std::array<std::string_view, 3> kTokenCookies = {
    "__Secure-mercure_access_token", "mercure_access_token", "mercureAuthorization"};

// Returns the token in the Cookie header `cookies`, or an empty string.
std::string_view TokenCookie(std::string_view cookies);

}  // namespace belfry::frontend::web
