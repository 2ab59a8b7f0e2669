// SPDX-License-Identifier: Apache-2.0
#include "net/http/http1_parser.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/trimmed.h"

namespace belfry::http {
namespace {

// An oversized head is still parsed up to this size, because the refusal needs the Origin header.
// Trailers and the line of a chunk have the same limit.
constexpr size_t kLinesBytesMax =
    2 * (RequestBuilder::kTargetBytesMax + RequestBuilder::kHeadersBytesMax);

RequestReader& ReaderOf(llhttp_t* parser) { return *static_cast<RequestReader*>(parser->data); }

// A callback stops the parser by returning -1.
int CallbackResult(bool proceeds) { return proceeds ? 0 : -1; }

bool IsBeyondAscii(char c) { return static_cast<unsigned char>(c) >= 0x80; }

std::string_view WithoutSpace(std::string_view value) { return Trimmed(value, " \t"); }

}  // namespace

const llhttp_settings_t& RequestReader::Settings() {
  static const llhttp_settings_t kSettings = [] {
    llhttp_settings_t settings{};
    settings.on_url = [](llhttp_t* parser, const char* at, size_t size) {
      RequestReader& reader = ReaderOf(parser);
      reader.builder_.AddTarget({reader.sent_ + (at - reader.parsed_), size});
      return 0;
    };
    settings.on_url_complete = [](llhttp_t* parser) {
      ReaderOf(parser).stage_ = Stage::kHeaders;
      return 0;
    };
    settings.on_header_field = [](llhttp_t* parser, const char* at, size_t size) {
      ReaderOf(parser).AddToField({at, size}, ReaderOf(parser).name_);
      return 0;
    };
    settings.on_header_value = [](llhttp_t* parser, const char* at, size_t size) {
      ReaderOf(parser).AddToField({at, size}, ReaderOf(parser).value_);
      return 0;
    };
    settings.on_header_value_complete = [](llhttp_t* parser) {
      ReaderOf(parser).EndField();
      return 0;
    };
    settings.on_headers_complete = [](llhttp_t* parser) {
      return CallbackResult(ReaderOf(parser).OnHeaders());
    };
    settings.on_body = [](llhttp_t* parser, const char* at, size_t size) {
      return CallbackResult(ReaderOf(parser).OnBody({at, size}));
    };
    settings.on_message_complete = [](llhttp_t* parser) -> int {
      ReaderOf(parser).stage_ = Stage::kComplete;
      // Any further bytes belong to the next request.
      return HPE_PAUSED;
    };
    return settings;
  }();
  return kSettings;
}

RequestReader::RequestReader(size_t body_bytes_max) : builder_(body_bytes_max) {
  llhttp_init(&parser_, HTTP_REQUEST, &Settings());
  parser_.data = this;
}

size_t RequestReader::Read(std::string_view bytes) {
  const size_t size = bytes.size();
  if (stage_ == Stage::kIdle) {
    // Empty lines may precede a request (RFC 9112, 2.2).
    bytes.remove_prefix(std::min(bytes.find_first_not_of("\r\n"), size));
    if (bytes.empty()) return size;
    stage_ = Stage::kRequestLine;
  }
  // curl sends UTF-8 in a query as it was typed, and llhttp accepts only ASCII there.
  const std::string_view line =
      stage_ == Stage::kRequestLine ? bytes.substr(0, bytes.find('\n')) : "";
  if (std::ranges::any_of(line, IsBeyondAscii)) {
    std::string ascii(line);
    std::ranges::replace_if(ascii, IsBeyondAscii, '_');
    bytes.remove_prefix(Execute(ascii, line));
  }
  if (!refused_ && !bytes.empty()) bytes.remove_prefix(Execute(bytes, bytes));
  return size - bytes.size();
}

size_t RequestReader::Execute(std::string_view parsed, std::string_view sent) {
  parsed_ = unchecked_ = parsed.data();
  sent_ = sent.data();
  const llhttp_errno_t error = llhttp_execute(&parser_, parsed.data(), parsed.size());
  if (error != HPE_OK && error != HPE_PAUSED) {
    RefuseMalformed(llhttp_get_error_reason(&parser_));
    return parsed.size();
  }
  const char* const end =
      error == HPE_PAUSED ? llhttp_get_error_pos(&parser_) : parsed.data() + parsed.size();
  CheckLines(end);
  return static_cast<size_t>(end - parsed.data());
}

void RequestReader::AddToField(std::string_view part, std::string& text) const {
  // Trailers are not headers (RFC 9110, 6.5.1). Beyond the limit, the builder refuses the field.
  if (stage_ == Stage::kHeaders && text.size() <= RequestBuilder::kHeadersBytesMax) text += part;
}

void RequestReader::EndField() {
  if (stage_ != Stage::kHeaders) return;
  std::string name = std::exchange(name_, {});
  const std::string value = std::exchange(value_, {});
  absl::AsciiStrToLower(&name);
  if (name.empty()) builder_.Refuse(400, "a header has no name");
  builder_.AddHeader(name, value.size() > RequestBuilder::kHeadersBytesMax ? std::string_view(value)
                                                                           : WithoutSpace(value));
}

bool RequestReader::OnHeaders() {
  stage_ = Stage::kBody;
  builder_.SetMethod(llhttp_method_name(static_cast<llhttp_method_t>(parser_.method)));
  if (builder_.refused()) return false;
  if (parser_.http_major != 1) return builder_.Refuse(400, "this is not HTTP/1.0 or HTTP/1.1");
  const Request& request = builder_.request();
  const auto count = [&request](std::string_view name) {
    return std::ranges::count(request.headers, name, &std::pair<std::string, std::string>::first);
  };
  // A proxy might read these requests differently (RFC 9112, 3.2 and 6.1).
  if (count("host") > 1) return RefuseMalformed("more than one Host");
  if (count("transfer-encoding") != 0 && (is_http10() || (parser_.flags & F_CHUNKED) == 0)) {
    return RefuseMalformed("Transfer-Encoding needs HTTP/1.1, and must end with chunked");
  }
  // Ignoring an Upgrade header leaves the connection usable (RFC 9110, 7.8).
  keep_alive_ = llhttp_should_keep_alive(&parser_) != 0 && parser_.method != HTTP_CONNECT;
  expects_ = !is_http10() && request.expects_continue();
  return builder_.ResolveTarget() && builder_.Expect(parser_.content_length);
}

bool RequestReader::OnBody(std::string_view part) {
  if (part.empty()) return true;
  if (!CheckLines(part.data())) return false;
  unchecked_ = part.data() + part.size();
  line_bytes_ = 0;
  last_byte_ = 0;
  return builder_.AddBody(part);
}

// llhttp has no size limit. Before version 9, it also accepts folded lines and some bare line
// feeds, with which a proxy could see another end of the request.
bool RequestReader::CheckLines(const char* end) {
  const std::string_view lines(std::exchange(unchecked_, end), end);
  if (lines.empty()) return true;
  const auto is_space = [](char c) { return c == ' ' || c == '\t'; };
  bool is_sound = last_byte_ != '\n' || !is_space(lines.front());
  for (size_t at = lines.find('\n'); at != std::string_view::npos; at = lines.find('\n', at + 1)) {
    is_sound = is_sound && (at == 0 ? last_byte_ : lines[at - 1]) == '\r' &&
               (at + 1 == lines.size() || !is_space(lines[at + 1]));
  }
  last_byte_ = lines.back();
  line_bytes_ += lines.size();
  if (!is_sound) return RefuseMalformed("lines must end with CRLF, and must not be folded");
  if (line_bytes_ <= kLinesBytesMax) return true;
  refused_ = true;
  return builder_.Refuse(431, "the request's header lines are too long");
}

bool RequestReader::RefuseMalformed(std::string_view why) {
  refused_ = true;
  return builder_.Refuse(400, fmt::format("this is not an HTTP request ({})", why));
}

Request RequestReader::Take() {
  llhttp_reset(&parser_);
  stage_ = Stage::kIdle;
  expects_ = false;
  line_bytes_ = 0;
  last_byte_ = 0;
  return builder_.Take();
}

ReceivedResponse ParseResponse(std::string_view received, bool ended) {
  using Stage = ReceivedResponse::Stage;
  struct State {
    ReceivedResponse result;
    std::string name;
    std::string value;
  } state;
  static constexpr auto kStateOf = [](llhttp_t* parser) -> State& {
    return *static_cast<State*>(parser->data);
  };
  llhttp_settings_t settings{};
  settings.on_message_begin = [](llhttp_t* parser) {
    kStateOf(parser) = {};
    return 0;
  };
  settings.on_status = [](llhttp_t* parser, const char* at, size_t size) {
    kStateOf(parser).result.reason.append(at, size);
    return 0;
  };
  settings.on_header_field = [](llhttp_t* parser, const char* at, size_t size) {
    kStateOf(parser).name = absl::AsciiStrToLower({at, size});
    return 0;
  };
  settings.on_header_value = [](llhttp_t* parser, const char* at, size_t size) {
    kStateOf(parser).value.append(at, size);
    return 0;
  };
  settings.on_header_value_complete = [](llhttp_t* parser) {
    auto& [result, name, value] = kStateOf(parser);
    // Trailers are not headers.
    if (result.stage == Stage::kHead) {
      result.response.headers.emplace_back(name, WithoutSpace(value));
    }
    name.clear();
    value.clear();
    return 0;
  };
  settings.on_headers_complete = [](llhttp_t* parser) {
    kStateOf(parser).result.response.status = parser->status_code;
    if (parser->status_code >= 200) kStateOf(parser).result.stage = Stage::kBody;
    return CallbackResult(parser->status_code >= 100);
  };
  settings.on_body = [](llhttp_t* parser, const char* at, size_t size) {
    kStateOf(parser).result.response.body.append(at, size);
    return 0;
  };
  settings.on_message_complete = [](llhttp_t* parser) {
    if (kStateOf(parser).result.stage != Stage::kBody) return 0;
    kStateOf(parser).result.stage = Stage::kComplete;
    return CallbackResult(false);
  };
  llhttp_t parser{};
  llhttp_init(&parser, HTTP_RESPONSE, &settings);
  parser.data = &state;
  // The connection carries one response, so a sloppy header line cannot be taken for another.
  llhttp_set_lenient_headers(&parser, 1);
  const llhttp_errno_t error =
      received.empty() ? HPE_OK : llhttp_execute(&parser, received.data(), received.size());
  if (state.result.stage == Stage::kComplete) return std::move(state.result);
  if (error != HPE_OK) {
    return {.stage = Stage::kMalformed,
            .response = {.status = state.result.stage == Stage::kBody ? parser.status_code : 0},
            .reason = llhttp_get_error_reason(&parser)};
  }
  // A body without a length ends with the connection.
  if (ended) llhttp_finish(&parser);
  return std::move(state.result);
}

}  // namespace belfry::http
