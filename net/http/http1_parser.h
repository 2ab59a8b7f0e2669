// SPDX-License-Identifier: Apache-2.0
//
// Parses HTTP/1 with libhttp-parser: the requests of a client, or the response of a server.
//
// Threads: Confined to the caller. Fails: nothing behind a refused request can be read any more.
#pragma once

#include <http_parser.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "net/http/request_builder.h"

namespace belfry::http {

class RequestReader {
 public:
  explicit RequestReader(size_t body_bytes_max);
  // The parser points to it.
  RequestReader(const RequestReader&) = delete;
  RequestReader& operator=(const RequestReader&) = delete;

  // Takes bytes up to the end of a request, and returns how many.
  size_t Read(std::string_view bytes);
  // A request has begun, and is not whole.
  bool in_request() const { return in_request_; }
  // One is whole: take it before you read on.
  bool has_request() const { return has_request_; }
  // Of the one that is whole. The client may send another one behind it.
  bool keep_alive() const;
  // HTTP/1.0 knows no chunks.
  bool takes_chunks() const { return parser_.http_major > 1 || parser_.http_minor > 0; }
  Request Take();
  // The client waits for "100 Continue" before it sends the body. Once.
  bool TakeExpectation() { return std::exchange(expects_, false); }
  // The builder says why.
  bool refused() const { return refused_; }
  const RequestBuilder& builder() const { return builder_; }

 private:
  bool OnHeaders();

  http_parser parser_{};
  http_parser_settings settings_{};
  RequestBuilder builder_;
  bool in_request_ = false;
  bool has_request_ = false;
  bool expects_ = false;
  bool refused_ = false;
};

// What has arrived of the response to a GET. Interim responses (1xx) are passed over.
struct ReceivedResponse {
  enum class Stage : uint8_t { kHead, kBody, kComplete, kMalformed };
  Stage stage = Stage::kHead;
  // From kBody on. Names are in lower case.
  Response response{};
  std::string reason{};
};
// `ended`: the server has closed the connection.
ReceivedResponse ParseResponse(std::string_view received, bool ended);

// "Not Found"
std::string_view ReasonOf(int status);

}  // namespace belfry::http
