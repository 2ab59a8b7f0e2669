// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/grpc_status.h"

#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include <charconv>

namespace belfry::rpc {
namespace {

constexpr size_t kMessageBytesMax = 1024;

}  // namespace

std::string PercentEncode(std::string_view text) {
  return belfry::PercentEncode(
      text, [](unsigned char byte) { return byte >= 0x20 && byte <= 0x7E && byte != '%'; });
}

Status ParseGrpcStatus(std::string_view code, std::string_view encoded_message) {
  const std::string message = PercentDecode(encoded_message);
  int number = -1;
  const auto [end, error] = std::from_chars(code.data(), code.data() + code.size(), number);
  if (error != std::errc() || end != code.data() + code.size() || number < 0 || number > 16) {
    return MakeStatus(
        StatusCode::kUnknown,
        fmt::format("grpc-status \"{}\" is not in the range 0 to 16: {}", code, message));
  }
  return MakeStatus(static_cast<StatusCode>(number), message);
}

StatusCode CodeOfHttpStatus(int http_status) {
  switch (http_status) {
    case 400:
      return StatusCode::kInternal;
    case 401:
      return StatusCode::kUnauthenticated;
    case 403:
      return StatusCode::kPermissionDenied;
    case 404:
      return StatusCode::kUnimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return StatusCode::kUnavailable;
    default:
      return StatusCode::kUnknown;
  }
}

StatusCode CodeOfReset(uint32_t http2_error) {
  switch (http2_error) {
    case NGHTTP2_REFUSED_STREAM:
      return StatusCode::kUnavailable;
    case NGHTTP2_CANCEL:
      return StatusCode::kCancelled;
    case NGHTTP2_ENHANCE_YOUR_CALM:
      return StatusCode::kResourceExhausted;
    case NGHTTP2_INADEQUATE_SECURITY:
      return StatusCode::kPermissionDenied;
    default:
      return StatusCode::kInternal;
  }
}

GrpcStatusText::GrpcStatusText(const Status& status)
    : code(std::to_string(static_cast<int>(status.code()))),  // canonical codes equal gRPC's
      message(PercentEncode(MessageOf(status).substr(0, kMessageBytesMax))) {}

}  // namespace belfry::rpc
