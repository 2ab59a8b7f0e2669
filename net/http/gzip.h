// SPDX-License-Identifier: Apache-2.0
//
// gzip for the bodies of requests and responses.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"
#include "net/http/request.h"
#include "net/http/response.h"
#include "net/rpc/gzip.h"

namespace belfry::http {

// Returns true if the request declares a gzipped body. Fails with UNIMPLEMENTED if the body has
// another encoding, or more than one.
StatusOr<bool> IsGzipped(const Request& request);

// Fails with OUT_OF_RANGE as soon as the result exceeds `bytes_max`, and with INVALID_ARGUMENT if
// the bytes are not gzip.
StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max,
                             const rpc::AdmitBytes& admit = nullptr);

// Compresses the body if the request says that its client accepts gzip.
void GzipIfAccepted(const Request& request, Response& response);

}  // namespace belfry::http
