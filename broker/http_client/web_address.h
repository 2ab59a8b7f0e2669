// SPDX-License-Identifier: Apache-2.0
//
// A web address, "https://login.example/keys.json?v=2"; without TLS usually only of this
// machine, as "http://127.0.0.1:8080/keys.json".
//
// Threads: Immutable value. Fails: INVALID_ARGUMENT with the end of a sentence about the address.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::http_client {

struct WebAddress {
  bool tls = true;
  std::string host;       // a name or a numeric address, without brackets
  std::string host_port;  // with the port also where that is the usual one: "login.example:443"
  std::string server;     // as it was written, for the server itself: "login.example"
  std::string target;     // path and query

  // Where http:// may lead.
  enum class Plain : bool { kLoopback, kAnywhere };
  Plain plain = Plain::kLoopback;

  static StatusOr<WebAddress> Parse(std::string_view text, Plain plain = Plain::kLoopback);
};

// Whether it is to be one, and not the path of a file.
bool IsWebAddress(std::string_view text);

}  // namespace belfry::http_client
