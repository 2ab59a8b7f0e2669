// SPDX-License-Identifier: Apache-2.0
//
// Keeps other web sites out of the console. A visitor's browser can reach listen.http where the
// site cannot, and the site has two ways to use that: a cross-origin request, and DNS rebinding, in
// which it points its own host name at this node and so becomes the same origin.
//
// `origins` are the valid entries of console.origins. Threads: pure functions. Errors:
// PERMISSION_DENIED, with the entry that would admit the request.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "net/http/request.h"

namespace belfry::frontend::http {

// Whether no other site can have this host: localhost, an IP address, or one of `origins`.
bool IsOwnHost(std::string_view host, const std::vector<std::string>& origins);

// The request comes from a page at the address that it is sent to, or not from a browser.
Status CheckSameOrigin(const belfry::http::Request& request,
                       const std::vector<std::string>& origins);

// That address cannot be another site's. A proxy may replace Host, but it passes Origin on.
Status CheckNotRebound(const belfry::http::Request& request,
                       const std::vector<std::string>& origins);

}  // namespace belfry::frontend::http
