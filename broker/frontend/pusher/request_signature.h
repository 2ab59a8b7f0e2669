// SPDX-License-Identifier: Apache-2.0
//
// The signature of a request to Pusher's HTTP API: an HMAC of the method, the path and the sorted
// parameters, among them the time and the MD5 of the body.
//
// Threads: a pure function. Source: Pusher Channels' HTTP API reference, "Authentication".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/apps.h"
#include "net/http/query.h"
#include "net/http/request.h"

namespace belfry::frontend::pusher {

// Returns why the request is not validly signed by `app`, or an empty string if it is. `path`
// starts at "/apps/", because a proxy may add or remove a prefix.
std::string_view SignatureProblem(const App& app, const belfry::http::Request& request,
                                  std::string_view path, const belfry::http::Query& query,
                                  int64_t now_unix_s);

// Decodes each %XX in `path`. A plus sign stays as it is.
std::string DecodedPath(std::string_view path);

}  // namespace belfry::frontend::pusher
