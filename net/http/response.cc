// SPDX-License-Identifier: Apache-2.0
#include "net/http/response.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

namespace belfry::http {
namespace {

// Of the statuses that Belfry sends. A reason phrase is optional (RFC 9112, 4).
std::string_view ReasonOf(int status) {
  using Reason = std::pair<int, std::string_view>;
  static constexpr auto kReasons = std::to_array<Reason>({
      {200, "OK"},
      {101, "Switching Protocols"},
      {204, "No Content"},
      {303, "See Other"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {413, "Payload Too Large"},
      {414, "URI Too Long"},
      {415, "Unsupported Media Type"},
      {422, "Unprocessable Entity"},
      {426, "Upgrade Required"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {503, "Service Unavailable"},
      {507, "Insufficient Storage"},
  });
  const auto* const reason = std::ranges::find(kReasons, status, &Reason::first);
  return reason == kReasons.end() ? "" : reason->second;
}

// `length_header` is a header name with its ": ", and `length` is the value. An empty
// `length_header` omits the line.
void WriteHead(const Response& response, std::string_view length_header, std::string_view length,
               Afterwards afterwards, rpc::ByteChain& out) {
  fmt::memory_buffer head;
  const auto line = [&head](const auto&... parts) {
    (head.append(std::string_view(parts)), ...);
    head.append(std::string_view("\r\n"));
  };
  line("HTTP/1.1 ", std::to_string(response.status), " ", ReasonOf(response.status));
  if (!response.type.empty()) line("content-type: ", response.type);
  for (const auto& [name, value] : response.headers) line(name, ": ", value);
  if (!length_header.empty()) line(length_header, length);
  if (afterwards == Afterwards::kClose) line("connection: close");
  if (afterwards == Afterwards::kConfirmKeepAlive) line("connection: keep-alive");
  line();
  out.Append({head.data(), head.size()});
}

}  // namespace

Response Response::Refusal(int status, std::string_view why) {
  return {.status = status, .body = fmt::format("{}\n", why)};
}

void Write(const Response& response, Afterwards afterwards, bool head, rpc::ByteChain& out) {
  const bool has_body = response.status != 204 && response.status != 101;
  WriteHead(response, has_body ? "content-length: " : "", std::to_string(response.body.size()),
            afterwards, out);
  if (!head && has_body) out.Append(response.body);
}

void BeginStream(const Response& response, Afterwards afterwards, bool chunked,
                 rpc::ByteChain& out) {
  WriteHead(response, chunked ? "transfer-encoding: " : "", "chunked", afterwards, out);
}

namespace {

void FrameChunk(size_t size, bool chunked, rpc::ByteChain& out, const auto& append) {
  // An empty chunk would terminate the stream.
  if (size == 0) return;
  if (chunked) out.Append(fmt::format("{:x}\r\n", size));
  append();
  if (chunked) out.Append("\r\n");
}

}  // namespace

void WriteChunk(std::string_view part, bool chunked, rpc::ByteChain& out) {
  FrameChunk(part.size(), chunked, out, [&] { out.Append(part); });
}

void WriteChunk(const Ref<const rpc::SharedBytes>& part, bool chunked, rpc::ByteChain& out) {
  FrameChunk(part->view().size(), chunked, out, [&] { out.AppendShared(part); });
}

void EndStream(bool chunked, rpc::ByteChain& out) {
  if (chunked) out.Append("0\r\n\r\n");
}

}  // namespace belfry::http
