// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/http_answer.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <system_error>

#include "broker/observability/escape.h"

namespace belfry::auth {
namespace {

constexpr std::string_view kLineEnd = "\r\n";
constexpr std::string_view kHeadEnd = "\r\n\r\n";
constexpr std::string_view kVersion = "HTTP/1.";

struct AnswerHead {
  std::string_view status;  // "200 OK"
  std::string_view location;
  std::optional<uint64_t> body_bytes;
  bool chunked = false;
};

std::string Lower(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

std::string_view WithoutBlanks(std::string_view text) {
  const size_t first = std::min(text.find_first_not_of(" \t"), text.size());
  return text.substr(first, text.find_last_not_of(" \t") + 1 - first);
}

// `base` 10, or 16 with what may follow the size of a chunk.
std::optional<uint64_t> NumberIn(std::string_view text, int base) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  const bool whole =
      end == text.data() + text.size() || (base == 16 && (*end == ';' || *end == ' '));
  if (error != std::errc() || !whole) return std::nullopt;
  return number;
}

// Without the blank line. None: it is malformed.
std::optional<AnswerHead> ReadHead(std::string_view text) {
  AnswerHead head;
  const size_t first = std::min(text.find(kLineEnd), text.size());
  // The version has one more digit.
  head.status = text.substr(0, first);
  head.status.remove_prefix(std::min(kVersion.size() + 2, first));
  text.remove_prefix(first);
  while (!text.empty()) {
    text.remove_prefix(kLineEnd.size());
    const std::string_view line = text.substr(0, text.find(kLineEnd));
    text.remove_prefix(line.size());
    const size_t colon = std::min(line.find(':'), line.size());
    const std::string name = Lower(line.substr(0, colon));
    const std::string_view value = WithoutBlanks(line.substr(std::min(colon + 1, line.size())));
    if (name == "location") head.location = value;
    if (name == "transfer-encoding") head.chunked = Lower(value) == "chunked";
    if (name != "content-length") continue;
    head.body_bytes = NumberIn(value, 10);
    if (!head.body_bytes.has_value()) return std::nullopt;
  }
  return head;
}

// None: more has to come.
StatusOr<std::optional<std::string>> JoinChunks(std::string_view chunks) {
  std::string body;
  for (;;) {
    const size_t line = chunks.find(kLineEnd);
    if (line == chunks.npos) return std::nullopt;
    const std::optional<uint64_t> bytes = NumberIn(chunks.substr(0, line), 16);
    if (!bytes.has_value()) return Unavailable("sent a malformed response");
    if (*bytes == 0) return body;
    chunks.remove_prefix(line + kLineEnd.size());
    if (*bytes > chunks.size() || chunks.size() - *bytes < kLineEnd.size()) return std::nullopt;
    body += chunks.substr(0, *bytes);
    chunks.remove_prefix(*bytes + kLineEnd.size());
  }
}

StatusOr<std::optional<std::string>> BodyOf(const AnswerHead& head, std::string_view rest,
                                            bool ended) {
  if (head.chunked) return JoinChunks(rest);
  if (!head.body_bytes.has_value()) {
    return ended ? std::optional<std::string>(rest) : std::nullopt;
  }
  if (rest.size() < *head.body_bytes) return std::nullopt;
  return std::string(rest.substr(0, *head.body_bytes));
}

Status NotOk(const AnswerHead& head) {
  std::string text = fmt::format("responded with {}", observability::JsonField(head.status, 64));
  if (!head.location.empty()) {
    text += fmt::format(" and a redirect, which Belfry does not follow: {}",
                        observability::JsonField(head.location));
  }
  return Unavailable(text);
}

}  // namespace

StatusOr<std::optional<std::string>> ReadHttpAnswer(std::string_view received, bool ended) {
  StatusOr<std::optional<std::string>> body = std::optional<std::string>();
  for (bool interim = true; interim;) {
    if (!received.starts_with(kVersion.substr(0, received.size()))) {
      return Unavailable("does not speak HTTP/1.1");
    }
    const size_t end = received.find(kHeadEnd);
    if (end == received.npos) break;
    const std::optional<AnswerHead> head = ReadHead(received.substr(0, end));
    if (!head.has_value()) return Unavailable("sent a malformed response");
    received.remove_prefix(end + kHeadEnd.size());
    interim = head->status.starts_with('1');
    if (interim) continue;
    if (!head->status.starts_with("200")) return NotOk(*head);
    body = BodyOf(*head, received, ended);
  }
  if (ended && body.ok() && !body->has_value()) {
    return Unavailable("closed the connection before the response was complete");
  }
  return body;
}

}  // namespace belfry::auth
