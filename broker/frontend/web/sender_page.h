// SPDX-License-Identifier: Apache-2.0
//
// Identifies the web page behind a request, and how far to trust it. Browsers let any site send
// requests to any other, with the user's cookies for that site.
//
// Threads: a pure function; the result refers to the request.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/frontend/web/http.h"
#include "broker/frontend/web/web_context.h"

namespace belfry::frontend::web {

struct SenderPage {
  enum class Trust : uint8_t {
    kFull,   // this node's own site, a site in web.origins, or no page at all
    kGuest,  // another site, which "*" in web.origins admits; its cookies are ignored
    kNone,
  };
  Trust trust = Trust::kFull;
  std::string_view site{};
};

// `loopback` is true if the request comes from this machine.
SenderPage SenderOf(const Request& request, bool loopback, const WebContext& context);

// Adds the CORS headers that let the page read the response.
void AddCorsHeaders(const Request& request, const SenderPage& page, Response& response);

}  // namespace belfry::frontend::web
