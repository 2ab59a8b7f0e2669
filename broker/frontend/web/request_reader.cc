// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/request_reader.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <climits>

namespace belfry::frontend::web {
namespace {

RequestReader& Of(http_parser* parser) { return *static_cast<RequestReader*>(parser->data); }

// The parser stops at anything but 0.
int Go(bool on) { return on ? 0 : -1; }

}  // namespace

RequestReader::RequestReader(size_t body_bytes_max) : builder_(body_bytes_max) {
  // Its own limit is for both together.
  http_parser_set_max_header_size(
      2 * (RequestBuilder::kTargetBytesMax + RequestBuilder::kHeadersBytesMax));
  http_parser_init(&parser_, HTTP_REQUEST);
  parser_.data = this;
  http_parser_settings_init(&settings_);
  settings_.on_message_begin = [](http_parser* parser) {
    Of(parser).in_request_ = true;
    return 0;
  };
  settings_.on_url = [](http_parser* parser, const char* at, size_t size) {
    return Go(Of(parser).builder_.AddTarget({at, size}));
  };
  settings_.on_header_field = [](http_parser* parser, const char* at, size_t size) {
    return Go(Of(parser).builder_.AddName({at, size}));
  };
  settings_.on_header_value = [](http_parser* parser, const char* at, size_t size) {
    return Go(Of(parser).builder_.AddValue({at, size}));
  };
  settings_.on_headers_complete = [](http_parser* parser) { return Go(Of(parser).OnHeaders()); };
  settings_.on_body = [](http_parser* parser, const char* at, size_t size) {
    return Go(Of(parser).builder_.AddBody({at, size}));
  };
  settings_.on_message_complete = [](http_parser* parser) {
    Of(parser).has_request_ = true;
    // What follows is the next one.
    http_parser_pause(parser, 1);
    return 0;
  };
}

bool RequestReader::OnHeaders() {
  builder_.SetMethod(http_method_str(static_cast<http_method>(parser_.method)));
  const std::string_view expect = builder_.request().Header("expect");
  expects_ = absl::EqualsIgnoreCase({expect.data(), expect.size()}, "100-continue");
  return parser_.content_length == ULLONG_MAX || builder_.Expect(parser_.content_length);
}

size_t RequestReader::Read(std::string_view bytes) {
  const size_t taken = http_parser_execute(&parser_, &settings_, bytes.data(), bytes.size());
  const http_errno error = HTTP_PARSER_ERRNO(&parser_);
  if (error != HPE_OK && error != HPE_PAUSED) {
    builder_.Refuse(400,
                    fmt::format("this is not an HTTP request ({})", http_errno_description(error)));
  }
  return taken;
}

bool RequestReader::keep_alive() const {
  return http_should_keep_alive(&parser_) != 0 && parser_.upgrade == 0;
}

Request RequestReader::Take() {
  http_parser_init(&parser_, HTTP_REQUEST);
  in_request_ = has_request_ = expects_ = false;
  return builder_.Take();
}

}  // namespace belfry::frontend::web
