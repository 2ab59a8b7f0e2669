// SPDX-License-Identifier: Apache-2.0
//
// An HTTP response, and functions that write it as HTTP/1, whole or as a stream.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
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

// What becomes of the connection after a response.
enum class Afterwards : uint8_t {
  kClose,
  kKeepAlive,
  // An HTTP/1.0 client waits for the close, unless the response confirms keep-alive.
  kConfirmKeepAlive,
};

// With `head`, the body is left out.
void Write(const Response& response, Afterwards afterwards, bool head, rpc::ByteChain& out);

// Begins a response of unknown length, which ends with the connection unless it is `chunked`. Write
// each part with WriteChunk.
void BeginStream(const Response& response, Afterwards afterwards, bool chunked,
                 rpc::ByteChain& out);
void WriteChunk(std::string_view part, bool chunked, rpc::ByteChain& out);
void WriteChunk(const Ref<const rpc::SharedBytes>& part, bool chunked, rpc::ByteChain& out);
void EndStream(bool chunked, rpc::ByteChain& out);

}  // namespace belfry::http
