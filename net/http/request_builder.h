// SPDX-License-Identifier: Apache-2.0
//
// Assembles a request from the pieces that arrive, and enforces its size limits.
//
// Threads: Confined to its client's reactor. Fails: each Add returns false once the request is
// refused. The rest of its head may still be added: a browser shows a refusal only if the response
// repeats the header Origin.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "net/http/handler.h"

namespace belfry::http {

class RequestBuilder {
 public:
  static constexpr size_t kTargetBytesMax = 64 << 10;
  // Each header counts rpc::kFieldOverheadBytes beside its name and value.
  static constexpr size_t kHeadersBytesMax = 32 << 10;

  explicit RequestBuilder(size_t body_bytes_max) : body_bytes_max_(body_bytes_max) {}

  void SetMethod(std::string_view method) { request_.method = method; }
  bool AddTarget(std::string_view part);
  // `name` is in lower case. Joins cookies, which HTTP/2 sends separately.
  bool AddHeader(std::string_view name, std::string_view value);
  // Turns a target in absolute form into a path and a Host header (RFC 9112, 3.2.2).
  bool ResolveTarget();
  // Checks the body length that the client announces.
  bool Expect(size_t body_bytes);
  bool AddBody(std::string_view part);
  bool Refuse(int status, std::string_view why);

  // Refuses the request because the node is short of memory.
  void Evict() { Refuse(503, rpc::kEvicted); }

  size_t held_bytes() const { return request_.held_bytes(); }
  const Request& request() const { return request_; }
  bool refused() const { return refusal_.has_value(); }
  // Requires refused().
  const Response& refusal() const { return *refusal_; }
  Response Refusal(const HandlerFactory& application) const;
  // Returns the request, and resets the builder for the next one.
  Request Take();

 private:
  const size_t body_bytes_max_;
  Request request_;
  size_t headers_bytes_ = 0;
  std::optional<size_t> cookies_at_;
  std::optional<Response> refusal_;
};

}  // namespace belfry::http
