// SPDX-License-Identifier: Apache-2.0
//
// Parses HTTP/1 with llhttp: the requests of a client, or the response of a server.
//
// Threads: Confined to the caller. Fails: after a refused request, no further input can be read.
#pragma once

#include <llhttp.h>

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
  bool in_request() const { return stage_ != Stage::kIdle; }
  // Returns true if a complete request is ready. Call Take before the next Read.
  bool has_request() const { return stage_ == Stage::kComplete && !refused_; }
  // Returns true if the client may send another request after the completed request.
  bool keep_alive() const { return keep_alive_; }
  // HTTP/1.0 clients accept no chunked response, and expect keep-alive to be confirmed.
  bool is_http10() const { return parser_.http_minor == 0; }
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
  size_t held_bytes() const { return builder_.held_bytes() + name_.size() + value_.size(); }

 private:
  enum class Stage : uint8_t { kIdle, kRequestLine, kHeaders, kBody, kComplete };

  static const llhttp_settings_t& Settings();
  // Gives llhttp `parsed`, which stands for `sent` byte for byte. Returns how many it consumed.
  size_t Execute(std::string_view parsed, std::string_view sent);
  // Appends to the name or value of the current header.
  void AddToField(std::string_view part, std::string& text) const;
  void EndField();
  bool OnHeaders();
  bool OnBody(std::string_view part);
  // Checks the input that is no part of the body, up to `end`.
  bool CheckLines(const char* end);
  bool RefuseMalformed(std::string_view why);

  llhttp_t parser_{};
  RequestBuilder builder_;
  std::string name_;
  std::string value_;
  // During Execute: where llhttp's input begins, the client's bytes, and the first that CheckLines
  // has not seen.
  const char* parsed_ = nullptr;
  const char* sent_ = nullptr;
  const char* unchecked_ = nullptr;
  // Since the start of the request or the last piece of its body: CheckLines' count and last byte.
  size_t line_bytes_ = 0;
  char last_byte_ = 0;
  Stage stage_ = Stage::kIdle;
  bool keep_alive_ = false;
  bool expects_ = false;
  bool refused_ = false;
};

// The part of a response that has arrived so far. Interim responses (1xx) are skipped.
struct ReceivedResponse {
  enum class Stage : uint8_t { kHead, kBody, kComplete, kMalformed };
  Stage stage = Stage::kHead;
  // Valid from kBody on. Header names are in lower case. kMalformed has only the status, which is 0
  // unless the fault is in the body.
  Response response{};
  // The reason phrase, or what is malformed.
  std::string reason{};
};
// `ended` is true if the server has closed the connection.
ReceivedResponse ParseResponse(std::string_view received, bool ended);

}  // namespace belfry::http
