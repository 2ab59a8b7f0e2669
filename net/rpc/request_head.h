// SPDX-License-Identifier: Apache-2.0
//
// The header block of one request: collected within limits, judged by the rules of the gRPC
// protocol, and kept as the call's metadata.
//
// Threads: Confined to its stream. Fails: Judge says how the request must be refused.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "net/rpc/connection_limits.h"
#include "net/rpc/metadata.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::rpc {

class RequestHead {
 public:
  // A refusal: with an HTTP status if the peer does not speak gRPC at all, else as gRPC status.
  struct Refusal {
    int http_status = 200;
    Status status;
    bool name_accepted_encoding = false;
  };

  // Over a limit the header is counted, not kept.
  void Add(std::string_view name, std::string_view value, const ConnectionLimits& limits);
  // The block is complete: parses the timeout and lets go of spare memory.
  void Finish();
  std::optional<Refusal> Judge() const;

  size_t held_bytes() const { return path_.size() + method_.size() + metadata_.held_bytes(); }
  std::string_view path() const { return path_; }
  std::optional<Duration> timeout() const { return timeout_; }
  // The first value of that name, empty if absent.
  std::string_view Find(std::string_view name) const { return metadata_.Find(name); }

 private:
  std::string path_;
  std::string method_;
  Metadata metadata_;
  std::optional<Duration> timeout_;
  bool timeout_malformed_ = false;
};

}  // namespace belfry::rpc
