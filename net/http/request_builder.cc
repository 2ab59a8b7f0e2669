// SPDX-License-Identifier: Apache-2.0
#include "net/http/request_builder.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/url.h"
#include "net/rpc/connection_limits.h"

namespace belfry::http {
namespace {

// Replaces the first header with this name.
void SetHeader(std::string_view name, std::string_view value, Request& request) {
  auto& headers = request.headers;
  const auto known = std::ranges::find(headers, name, &std::pair<std::string, std::string>::first);
  (known != headers.end() ? *known : headers.emplace_back(name, "")).second = value;
}

}  // namespace

std::string_view Request::Header(std::string_view lower_case_name) const {
  const auto found = std::find_if(headers.begin(), headers.end(),
                                  [&](const auto& each) { return each.first == lower_case_name; });
  return found == headers.end() ? std::string_view() : std::string_view(found->second);
}

bool Request::HasType(std::string_view type) const {
  const std::string_view sent = Header("content-type");
  return absl::StartsWithIgnoreCase({sent.data(), sent.size()}, {type.data(), type.size()});
}

bool Request::expects_continue() const {
  const std::string_view expect = Header("expect");
  return absl::EqualsIgnoreCase({expect.data(), expect.size()}, "100-continue");
}

bool RequestBuilder::Refuse(int status, std::string_view why) {
  if (!refusal_) refusal_ = Response::Refusal(status, why);
  return false;
}

Response RequestBuilder::Refusal(const HandlerFactory& application) const {
  Response response = *refusal_;
  application.CompleteRefusal(request_, response);
  return response;
}

bool RequestBuilder::AddTarget(std::string_view part) {
  if (refusal_) return false;
  if (request_.target.size() + part.size() > kTargetBytesMax) {
    return Refuse(414, fmt::format("the URL is over {} KiB long", kTargetBytesMax >> 10));
  }
  request_.target += part;
  return true;
}

bool RequestBuilder::AddHeader(std::string_view name, std::string_view value) {
  auto& headers = request_.headers;
  headers_bytes_ += name.size() + value.size() + rpc::kFieldOverheadBytes;
  if (headers_bytes_ > kHeadersBytesMax && !refusal_) {
    Refuse(431, fmt::format("the headers are over {} KiB long, counting {} more bytes for each",
                            kHeadersBytesMax >> 10, rpc::kFieldOverheadBytes));
  }
  if (refusal_) {
    constexpr size_t kRefusedValueBytesMax = 512;
    const bool is_needed = (name == "origin" || name == "host") && !value.empty() &&
                           value.size() <= kRefusedValueBytesMax && request_.Header(name).empty();
    if (is_needed) SetHeader(name, value, request_);
    return false;
  }
  request_.header_text_bytes += name.size() + value.size();
  if (name == "cookie" && cookies_at_) {
    headers[*cookies_at_].second.append("; ").append(value);
    return true;
  }
  if (name == "cookie") cookies_at_ = headers.size();
  headers.emplace_back(name, value);
  return true;
}

bool RequestBuilder::ResolveTarget() {
  if (request_.target.starts_with('/')) return true;
  const std::optional<Url> url = Url::Split(request_.target, Url::Login::kBeforePath);
  if (!url) return true;
  if ((url->scheme != "http" && url->scheme != "https") || url->hosts.empty() || url->user) {
    return Refuse(400, "the target must be a path, or an http:// or https:// URL without a login");
  }
  request_.target = url->rest.starts_with('/') ? url->rest : "/" + url->rest;
  SetHeader("host", url->hosts, request_);
  return true;
}

bool RequestBuilder::Expect(size_t body_bytes) {
  return body_bytes <= body_bytes_max_ ||
         Refuse(413, fmt::format("the body is over {} bytes long (limits.frame_bytes)",
                                 body_bytes_max_));
}

bool RequestBuilder::AddBody(std::string_view part) {
  if (refusal_ || !Expect(request_.body.size() + part.size())) return false;
  request_.body += part;
  return true;
}

Request RequestBuilder::Take() {
  headers_bytes_ = 0;
  cookies_at_.reset();
  return std::exchange(request_, {});
}

}  // namespace belfry::http
