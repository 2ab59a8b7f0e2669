// SPDX-License-Identifier: Apache-2.0
//
// An HTTP response, and functions that write it as HTTP/1, whole or as a stream.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/rpc/byte_chain.h"

namespace belfry::http {

struct Response {
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body{};
  std::vector<std::pair<std::string, std::string>> headers{};

  static Response Refusal(int status, std::string_view why);
};

// With `keep_alive`, another request may follow. With `head`, the body is left out.
void Write(const Response& response, bool keep_alive, bool head, rpc::ByteChain& out);

// Begins a response of unknown length. Write each part with WriteChunk.
void BeginStream(const Response& response, bool keep_alive, bool chunked, rpc::ByteChain& out);
void WriteChunk(std::string_view part, bool chunked, rpc::ByteChain& out);
void WriteChunk(const Ref<const rpc::SharedBytes>& part, bool chunked, rpc::ByteChain& out);
void EndStream(bool chunked, rpc::ByteChain& out);

}  // namespace belfry::http
