// SPDX-License-Identifier: Apache-2.0
//
// Parses HTTP/1 with libhttp-parser: the requests of a client, or the response of a server.
//
// Threads: Confined to the caller. Fails: after a refused request, no further input can be read.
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
  // Not copyable, because the parser points to this object.
  RequestReader(const RequestReader&) = delete;
  RequestReader& operator=(const RequestReader&) = delete;

  // Consumes bytes up to the end of a request, and returns their number.
  size_t Read(std::string_view bytes);
  // Returns true from the first byte of a request until Take.
  bool in_request() const { return in_request_; }
  // Returns true if a complete request is ready. Call Take before the next Read.
  bool has_request() const { return has_request_; }
  // Returns true if the client may send another request after the completed request.
  bool keep_alive() const;
  // Returns true if the client accepts a chunked response. HTTP/1.0 clients do not.
  bool takes_chunks() const { return parser_.http_major > 1 || parser_.http_minor > 0; }
  Request Take();
  // Returns true once if the client waits for "100 Continue" before it sends the body.
  bool TakeExpectation() { return std::exchange(expects_, false); }
  // See RequestBuilder.
  void Evict() {
    builder_.Evict();
    refused_ = true;
  }
  // Returns true if the request was refused. builder() has the reason.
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

// The part of a response that has arrived so far. Interim responses (1xx) are skipped.
struct ReceivedResponse {
  enum class Stage : uint8_t { kHead, kBody, kComplete, kMalformed };
  Stage stage = Stage::kHead;
  // Valid from kBody on. Header names are in lower case.
  Response response{};
  std::string reason{};
};
// `ended` is true if the server has closed the connection.
ReceivedResponse ParseResponse(std::string_view received, bool ended);

// Returns the reason phrase of a status, such as "Not Found".
std::string_view ReasonOf(int status);

}  // namespace belfry::http
