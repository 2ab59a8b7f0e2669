// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/http_answer.h"

#include <fmt/format.h>

#include <utility>

#include "broker/observability/escape.h"
#include "net/http/http1_parser.h"

namespace belfry::http_client {
namespace {

Status NotOk(const http::ReceivedResponse& received) {
  const std::string status = fmt::format("{} {}", received.response.status, received.reason);
  std::string text = fmt::format("responded with {}", observability::JsonField(status, 64));
  for (const auto& [name, value] : received.response.headers) {
    if (name != "location") continue;
    text += fmt::format(" and a redirect, which Belfry does not follow: {}",
                        observability::JsonField(value));
    break;
  }
  return Unavailable(text);
}

}  // namespace

StatusOr<std::optional<std::string>> ReadHttpAnswer(std::string_view received, bool ended) {
  using Stage = http::ReceivedResponse::Stage;
  constexpr std::string_view kVersion = "HTTP/1.";
  if (!received.starts_with(kVersion.substr(0, received.size()))) {
    return Unavailable("does not speak HTTP/1.1");
  }
  http::ReceivedResponse parsed = http::ParseResponse(received, ended);
  if (parsed.stage == Stage::kMalformed) {
    return Unavailable(fmt::format("sent a malformed response ({})", parsed.reason));
  }
  if (parsed.stage != Stage::kHead && parsed.response.status != 200) return NotOk(parsed);
  if (parsed.stage == Stage::kComplete) return std::move(parsed.response.body);
  if (ended) return Unavailable("closed the connection before the response was complete");
  return std::nullopt;
}

}  // namespace belfry::http_client
