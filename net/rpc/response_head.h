// SPDX-License-Identifier: Apache-2.0
//
// What a server says about a call beside its messages: headers, then trailers (or both in one),
// collected within limits, judged by the rules of the gRPC protocol, and kept as the call's
// metadata.
//
// Threads: Confined to its stream. Fails: Judge and End say what is wrong with the response.
#pragma once

#include <string_view>

#include "net/rpc/connection_limits.h"
#include "net/rpc/metadata.h"
#include "common/status.h"

namespace belfry::rpc {

class ResponseHead {
 public:
  // Over a limit the field is counted, not kept.
  void Add(std::string_view name, std::string_view value, const ConnectionLimits& limits);
  // One block of fields is complete. Not OK: this is no response to a gRPC call.
  Status Judge(bool offered_gzip = false);
  // The server has ended the call: with which status.
  Status End() const;

  // The first value of that name, empty if absent.
  std::string_view Find(std::string_view name) const { return metadata_.Find(name); }

 private:
  int http_status_ = 0;
  Metadata metadata_;
};

}  // namespace belfry::rpc
