// SPDX-License-Identifier: Apache-2.0
#include "net/http/request_builder.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <iterator>
#include <utility>

namespace belfry::http {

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

bool RequestBuilder::CountHeader(size_t bytes) {
  headers_bytes_ += bytes;
  if (refusal_) return false;
  return headers_bytes_ <= kHeadersBytesMax ||
         Refuse(431, fmt::format("the headers are over {} KiB long", kHeadersBytesMax >> 10));
}

bool RequestBuilder::AddName(std::string_view part) {
  auto& headers = request_.headers;
  const bool is_taken = CountHeader(part.size());
  if (!std::exchange(in_name_, true)) {
    const bool drops_last = !is_taken && !headers.empty() && headers.back().first != "origin" &&
                            headers.back().first != "host";
    if (drops_last) headers.pop_back();
    headers.emplace_back();
  }
  std::transform(part.begin(), part.end(), std::back_inserter(headers.back().first),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return is_taken;
}

bool RequestBuilder::AddValue(std::string_view part) {
  constexpr size_t kRefusedValueBytesMax = 512;
  in_name_ = false;
  std::string& value = request_.headers.back().second;
  const bool is_taken = CountHeader(part.size());
  if (is_taken || value.size() + part.size() <= kRefusedValueBytesMax) value += part;
  return is_taken;
}

bool RequestBuilder::AddHeader(std::string_view name, std::string_view value) {
  if (name != "cookie" || !cookies_at_) {
    if (name == "cookie") cookies_at_ = request_.headers.size();
    AddName(name);
    return AddValue(value);
  }
  if (!CountHeader(value.size() + 2)) return false;
  request_.headers[*cookies_at_].second.append("; ").append(value);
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
  in_name_ = false;
  cookies_at_.reset();
  return std::exchange(request_, {});
}

}  // namespace belfry::http
