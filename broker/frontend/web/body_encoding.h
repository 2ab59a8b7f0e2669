// SPDX-License-Identifier: Apache-2.0
//
// A request's body as its sender had it, before Content-Encoding and Transfer-Encoding.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "broker/frontend/web/request.h"
#include "common/status.h"

namespace belfry::frontend::web {

// UNIMPLEMENTED: the body has another encoding, or more than one.
StatusOr<bool> IsGzipped(const Request& request);

// OUT_OF_RANGE as soon as the result exceeds `bytes_max`. INVALID_ARGUMENT: the bytes are not gzip.
StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max);

}  // namespace belfry::frontend::web
