// SPDX-License-Identifier: Apache-2.0
//
// A Status as gRPC puts it on the wire: the number in "grpc-status", the text percent-encoded in
// "grpc-message" (every byte outside 0x20..0x7E, and '%', as %XX). And what stands for it where a
// server, or a proxy before it, ends a call by other means.
//
// Threads: Immutable. Fails: never; a text of more than 1 KiB is cut there, because peers refuse
// large trailers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/percent_encoding.h"
#include "common/status.h"

namespace belfry::rpc {

struct GrpcStatusText {
  explicit GrpcStatusText(const Status& status);

  std::string code;     // "0" to "16"
  std::string message;  // percent-encoded; empty: leave the trailer out
};

std::string PercentEncode(std::string_view text);
// What is no %XX stays as it is.
using belfry::PercentDecode;

// UNKNOWN for a code that is no number from 0 to 16.
Status ParseGrpcStatus(std::string_view code, std::string_view encoded_message);
// For a response without "grpc-status": by the gRPC project's "HTTP to gRPC Status Code Mapping".
StatusCode CodeOfHttpStatus(int http_status);
// For a stream that was reset: by the gRPC protocol's "HTTP2 Transport Mapping", "Errors".
StatusCode CodeOfReset(uint32_t http2_error);

}  // namespace belfry::rpc
