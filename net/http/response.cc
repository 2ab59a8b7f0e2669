// SPDX-License-Identifier: Apache-2.0
#include "net/http/response.h"

#include <fmt/format.h>

#include <string>

#include "net/http/http1_parser.h"

namespace belfry::http {
namespace {

// `length_header` is a header name with its ": ", and `length` is the value. An empty
// `length_header` omits the line.
void WriteHead(const Response& response, std::string_view length_header, std::string_view length,
               bool keep_alive, rpc::ByteChain& out) {
  fmt::memory_buffer head;
  const auto line = [&head](const auto&... parts) {
    (head.append(std::string_view(parts)), ...);
    head.append(std::string_view("\r\n"));
  };
  line("HTTP/1.1 ", std::to_string(response.status), " ", ReasonOf(response.status));
  if (!response.type.empty()) line("content-type: ", response.type);
  for (const auto& [name, value] : response.headers) line(name, ": ", value);
  if (!length_header.empty()) line(length_header, length);
  if (!keep_alive) line("connection: close");
  line();
  out.Append({head.data(), head.size()});
}

}  // namespace

Response Response::Refusal(int status, std::string_view why) {
  return {.status = status, .body = fmt::format("{}\n", why)};
}

void Write(const Response& response, bool keep_alive, bool head, rpc::ByteChain& out) {
  const bool has_body = response.status != 204 && response.status != 101;
  WriteHead(response, has_body ? "content-length: " : "", std::to_string(response.body.size()),
            keep_alive, out);
  if (!head && has_body) out.Append(response.body);
}

void BeginStream(const Response& response, bool keep_alive, bool chunked, rpc::ByteChain& out) {
  WriteHead(response, chunked ? "transfer-encoding: " : "", "chunked", keep_alive && chunked, out);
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
