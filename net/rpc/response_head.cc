// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/response_head.h"

#include <fmt/format.h>

#include <charconv>

#include "net/rpc/grpc_status.h"

namespace belfry::rpc {

void ResponseHead::Add(std::string_view name, std::string_view value,
                       const ConnectionLimits& limits) {
  if (!metadata_.Count(name, value, limits)) return;
  if (name == ":status") {
    std::from_chars(value.data(), value.data() + value.size(), http_status_);
  } else {
    metadata_.Keep(name, value);
  }
}

Status ResponseHead::Judge(bool offered_gzip) {
  metadata_.Finish();
  if (metadata_.over_limit()) {
    return ResourceExhausted("the response's metadata is larger than this client accepts");
  }
  // Informational: the response proper follows.
  if (http_status_ / 100 == 1) return Status();
  // Who says grpc-status speaks gRPC, whatever else is odd.
  if (!Find("grpc-status").empty()) return Status();
  if (http_status_ != 200) {
    return MakeStatus(CodeOfHttpStatus(http_status_),
                      fmt::format("the response is not gRPC, but HTTP status {}", http_status_));
  }
  if (!metadata_.OfGrpc()) {
    return MakeStatus(StatusCode::kUnknown,
                      fmt::format("the response is not gRPC, but \"{}\"", Find("content-type")));
  }
  const std::string_view encoding = Find("grpc-encoding");
  if (!encoding.empty() && encoding != "identity" && !(offered_gzip && encoding == "gzip")) {
    return Internal(
        fmt::format("the response uses grpc-encoding \"{}\", which was not offered", encoding));
  }
  return Status();
}

Status ResponseHead::End() const {
  const std::string_view code = Find("grpc-status");
  if (code.empty()) {
    return MakeStatus(StatusCode::kUnknown, "the server ended the call without a status");
  }
  return ParseGrpcStatus(code, Find("grpc-message"));
}

}  // namespace belfry::rpc
