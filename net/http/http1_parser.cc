// SPDX-License-Identifier: Apache-2.0
#include "net/http/http1_parser.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <climits>

namespace belfry::http {
namespace {

RequestReader& ReaderOf(http_parser* parser) { return *static_cast<RequestReader*>(parser->data); }

// A callback stops the parser by returning a nonzero value.
int CallbackResult(bool proceeds) { return proceeds ? 0 : -1; }

// The library has one limit for the whole process, for the URL and the headers together.
[[maybe_unused]] const bool kLimitIsSet = [] {
  http_parser_set_max_header_size(
      2 * (RequestBuilder::kTargetBytesMax + RequestBuilder::kHeadersBytesMax));
  return true;
}();

}  // namespace

RequestReader::RequestReader(size_t body_bytes_max) : builder_(body_bytes_max) {
  http_parser_init(&parser_, HTTP_REQUEST);
  parser_.data = this;
  http_parser_settings_init(&settings_);
  settings_.on_message_begin = [](http_parser* parser) {
    ReaderOf(parser).in_request_ = true;
    return 0;
  };
  // An oversized head is still parsed to its end, because the refusal needs the Origin header.
  settings_.on_url = [](http_parser* parser, const char* at, size_t size) {
    ReaderOf(parser).builder_.AddTarget({at, size});
    return 0;
  };
  settings_.on_header_field = [](http_parser* parser, const char* at, size_t size) {
    ReaderOf(parser).builder_.AddName({at, size});
    return 0;
  };
  settings_.on_header_value = [](http_parser* parser, const char* at, size_t size) {
    ReaderOf(parser).builder_.AddValue({at, size});
    return 0;
  };
  settings_.on_headers_complete = [](http_parser* parser) {
    return CallbackResult(ReaderOf(parser).OnHeaders());
  };
  settings_.on_body = [](http_parser* parser, const char* at, size_t size) {
    return CallbackResult(ReaderOf(parser).builder_.AddBody({at, size}));
  };
  settings_.on_message_complete = [](http_parser* parser) {
    ReaderOf(parser).has_request_ = true;
    // Any further bytes belong to the next request.
    http_parser_pause(parser, 1);
    return 0;
  };
}

bool RequestReader::OnHeaders() {
  builder_.SetMethod(http_method_str(static_cast<http_method>(parser_.method)));
  if (builder_.refused()) return false;
  if (parser_.http_major != 1) return builder_.Refuse(400, "this is not HTTP/1.0 or HTTP/1.1");
  expects_ = builder_.request().expects_continue();
  return parser_.content_length == ULLONG_MAX || builder_.Expect(parser_.content_length);
}

size_t RequestReader::Read(std::string_view bytes) {
  const size_t taken = http_parser_execute(&parser_, &settings_, bytes.data(), bytes.size());
  const http_errno error = HTTP_PARSER_ERRNO(&parser_);
  if (error != HPE_OK && error != HPE_PAUSED) {
    refused_ = true;
    builder_.Refuse(400,
                    fmt::format("this is not an HTTP request ({})", http_errno_description(error)));
  }
  return taken;
}

bool RequestReader::keep_alive() const {
  // Ignoring an Upgrade header leaves the connection usable (RFC 9110, 7.8).
  return http_should_keep_alive(&parser_) != 0 && parser_.method != HTTP_CONNECT;
}

Request RequestReader::Take() {
  http_parser_init(&parser_, HTTP_REQUEST);
  in_request_ = has_request_ = expects_ = false;
  return builder_.Take();
}

ReceivedResponse ParseResponse(std::string_view received, bool ended) {
  using Stage = ReceivedResponse::Stage;
  struct State {
    ReceivedResponse result;
    bool in_name = false;
  } state;
  static constexpr auto kStateOf = [](http_parser* parser) -> State& {
    return *static_cast<State*>(parser->data);
  };
  http_parser_settings settings{};
  settings.on_message_begin = [](http_parser* parser) {
    kStateOf(parser) = {};
    return 0;
  };
  settings.on_status = [](http_parser* parser, const char* at, size_t size) {
    kStateOf(parser).result.reason.append(at, size);
    return 0;
  };
  settings.on_header_field = [](http_parser* parser, const char* at, size_t size) {
    auto& headers = kStateOf(parser).result.response.headers;
    if (!std::exchange(kStateOf(parser).in_name, true)) headers.emplace_back();
    headers.back().first += absl::AsciiStrToLower({at, size});
    return 0;
  };
  settings.on_header_value = [](http_parser* parser, const char* at, size_t size) {
    kStateOf(parser).in_name = false;
    kStateOf(parser).result.response.headers.back().second.append(at, size);
    return 0;
  };
  settings.on_headers_complete = [](http_parser* parser) {
    kStateOf(parser).result.response.status = static_cast<int>(parser->status_code);
    if (parser->status_code >= 200) kStateOf(parser).result.stage = Stage::kBody;
    return 0;
  };
  settings.on_body = [](http_parser* parser, const char* at, size_t size) {
    kStateOf(parser).result.response.body.append(at, size);
    return 0;
  };
  settings.on_message_complete = [](http_parser* parser) {
    if (kStateOf(parser).result.stage != Stage::kBody) return 0;
    kStateOf(parser).result.stage = Stage::kComplete;
    return CallbackResult(false);
  };
  http_parser parser{};
  http_parser_init(&parser, HTTP_RESPONSE);
  parser.data = &state;
  if (!received.empty()) http_parser_execute(&parser, &settings, received.data(), received.size());
  if (state.result.stage == Stage::kComplete) return std::move(state.result);
  if (HTTP_PARSER_ERRNO(&parser) != HPE_OK) return {.stage = Stage::kMalformed};
  // A body without a length ends with the connection.
  if (ended) http_parser_execute(&parser, &settings, nullptr, 0);
  return std::move(state.result);
}

std::string_view ReasonOf(int status) { return http_status_str(static_cast<http_status>(status)); }

}  // namespace belfry::http
