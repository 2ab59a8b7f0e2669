// SPDX-License-Identifier: Apache-2.0
//
// Bodies that are compressed with gzip: those of requests, and those of responses.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"
#include "net/http/request.h"
#include "net/http/response.h"

namespace belfry::http {

// UNIMPLEMENTED: the body has another encoding, or more than one.
StatusOr<bool> IsGzipped(const Request& request);

// OUT_OF_RANGE as soon as the result exceeds `bytes_max`. INVALID_ARGUMENT: the bytes are not gzip.
StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max);

// Compresses the body if the request says that its client accepts gzip.
void GzipIfAccepted(const Request& request, Response& response);

}  // namespace belfry::http
