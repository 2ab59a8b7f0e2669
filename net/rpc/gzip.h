// SPDX-License-Identifier: Apache-2.0
//
// gzip, for gRPC messages and HTTP bodies.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::rpc {

std::string Gzip(std::string_view bytes);

// Fails with OUT_OF_RANGE as soon as the result exceeds `bytes_max`, and with INVALID_ARGUMENT if
// the bytes are not gzip or are incomplete. `admit` gets the size of each piece of the result, and
// its failure is that of Gunzip.
using AdmitBytes = std::function<Status(size_t)>;
StatusOr<std::string> Gunzip(std::string_view bytes, size_t bytes_max,
                             const AdmitBytes& admit = nullptr);

}  // namespace belfry::rpc
