// SPDX-License-Identifier: Apache-2.0
//
// A parsed URL, such as "https://login.example/keys.json?v=2". By default, http:// is allowed only
// for loopback, as in "http://127.0.0.1:8080/keys.json".
//
// Threads: Immutable value. Fails: INVALID_ARGUMENT, with a message that completes a sentence whose
// subject is the URL.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::http_client {

struct WebAddress {
  bool tls = true;
  std::string host;       // a name or a numeric address, without brackets
  std::string host_port;  // includes even a default port: "login.example:443"
  std::string server;     // as written, for the Host header: "login.example"
  std::string target;     // path and query

  // The hosts for which http:// is allowed.
  enum class Plain : bool { kLoopback, kAnywhere };
  Plain plain = Plain::kLoopback;

  static StatusOr<WebAddress> Parse(std::string_view text, Plain plain = Plain::kLoopback);
};

// Returns true if `text` is meant as a URL rather than a file path.
bool IsWebAddress(std::string_view text);

}  // namespace belfry::http_client
