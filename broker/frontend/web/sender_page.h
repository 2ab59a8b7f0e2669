// SPDX-License-Identifier: Apache-2.0
//
// The page that sends a request, if a browser does: browsers send requests of any site to any
// other, with what they know of the user there.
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
    kFull,   // of the site that this node belongs to, or of one in web.origins; or there is none
    kGuest,  // of any other, which "*" in web.origins lets in: cookies do not count
    kNone,
  };
  Trust trust = Trust::kFull;
  std::string_view site{};
};

// `loopback`: the request comes from this machine.
SenderPage SenderOf(const Request& request, bool loopback, const WebContext& context);

// Adds the CORS headers by which a browser shows the response to that page.
void ShowToPage(const Request& request, const SenderPage& page, Response& response);

}  // namespace belfry::frontend::web
