// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/request_head.h"

#include <fmt/format.h>

#include "net/rpc/grpc_timeout.h"

namespace belfry::rpc {

void RequestHead::Add(std::string_view name, std::string_view value,
                      const ConnectionLimits& limits) {
  if (!metadata_.Count(name, value, limits)) return;
  if (name == ":path") {
    path_ = value;
  } else if (name == ":method") {
    method_ = value;
  } else {
    metadata_.Keep(name, value);
  }
}

void RequestHead::Finish() {
  metadata_.Finish();
  const std::string_view text = Find("grpc-timeout");
  if (text.empty()) return;
  timeout_ = ParseGrpcTimeout(text);
  timeout_malformed_ = !timeout_.has_value();
}

std::optional<RequestHead::Refusal> RequestHead::Judge() const {
  if (metadata_.over_limit()) {
    return Refusal{
        200, ResourceExhausted("the request's metadata is larger than this server accepts"), false};
  }
  if (method_ != "POST") {
    return Refusal{405, Internal("gRPC requests use the method POST"), false};
  }
  if (!metadata_.OfGrpc()) {
    return Refusal{415,
                   Internal("the content-type must be application/grpc or application/grpc+proto"),
                   false};
  }
  if (Find("te") != "trailers") {
    return Refusal{
        200, Internal("\"te: trailers\" is missing: a proxy in between does not pass trailers on"),
        false};
  }
  const std::string_view encoding = Find("grpc-encoding");
  if (!encoding.empty() && encoding != "identity" && encoding != "gzip") {
    return Refusal{
        200, Unimplemented(fmt::format("grpc-encoding \"{}\" is not supported", encoding)), true};
  }
  if (timeout_malformed_) {
    return Refusal{200, InvalidArgument("grpc-timeout is malformed"), false};
  }
  return std::nullopt;
}

}  // namespace belfry::rpc
