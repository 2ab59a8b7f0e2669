// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/response.h"

#include <fmt/format.h>
#include <http_parser.h>

#include <iterator>

namespace belfry::frontend::web {
namespace {

void WriteHead(const Response& response, std::string_view length, bool keep_alive,
               rpc::ByteChain& out) {
  std::string head;
  const auto end = std::back_inserter(head);
  fmt::format_to(end, "HTTP/1.1 {} {}\r\n", response.status,
                 http_status_str(static_cast<http_status>(response.status)));
  if (!response.type.empty()) fmt::format_to(end, "content-type: {}\r\n", response.type);
  for (const auto& [name, value] : response.headers) {
    fmt::format_to(end, "{}: {}\r\n", name, value);
  }
  fmt::format_to(end, "{}{}\r\n", length, keep_alive ? "" : "connection: close\r\n");
  out.Append(head);
}

}  // namespace

int StatusOf(ErrorCode error) {
  switch (error) {
    case ErrorCode::kNone:
      return 200;
    case ErrorCode::kPermissionDenied:
      return 403;
    case ErrorCode::kUnauthenticated:
    case ErrorCode::kLoginEnded:
      return 401;
    case ErrorCode::kNoGroup:
      return 404;
    case ErrorCode::kConditionFailed:
    case ErrorCode::kNotANumber:
      return 409;
    case ErrorCode::kPayloadTooLarge:
      return 413;
    case ErrorCode::kRateLimited:
    case ErrorCode::kTooManySubscriptions:
      return 429;
    case ErrorCode::kStoreFull:
    case ErrorCode::kTooManyKeys:
      return 507;
    default:
      return IsRetryable(error) ? 503 : 400;
  }
}

Response Response::Of(ErrorCode error, std::string_view text) {
  return {.status = StatusOf(error),
          .body = fmt::format("{}: {}\n", ErrorCodeName(error),
                              text.empty() ? ErrorCodeText(error) : text)};
}

Response Response::Refusal(int status, std::string_view why) {
  return {.status = status, .body = fmt::format("{}\n", why)};
}

void Write(const Response& response, bool keep_alive, bool head, rpc::ByteChain& out) {
  const bool has_body = response.status != 204;
  WriteHead(response,
            has_body ? fmt::format("content-length: {}\r\n", response.body.size()) : std::string(),
            keep_alive, out);
  if (!head && has_body) out.Append(response.body);
}

void BeginStream(const Response& response, bool keep_alive, bool chunked, rpc::ByteChain& out) {
  WriteHead(response, chunked ? "transfer-encoding: chunked\r\n" : "", keep_alive && chunked, out);
}

void WriteChunk(std::string_view part, bool chunked, rpc::ByteChain& out) {
  // An empty one would be the end.
  if (part.empty()) return;
  if (!chunked) return out.Append(part);
  out.Append(fmt::format("{:x}\r\n", part.size()));
  out.Append(part);
  out.Append("\r\n");
}

void EndStream(bool chunked, rpc::ByteChain& out) {
  if (chunked) out.Append("0\r\n\r\n");
}

}  // namespace belfry::frontend::web
