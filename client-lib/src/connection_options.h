// SPDX-License-Identifier: Apache-2.0
//
// The options of each connection to a broker, for sessions and fetches alike. TLS files are read
// for each attempt, so that renewed certificates take effect.
//
// The cluster lists its nodes by addresses that certificates often do not name. So a certificate is
// also accepted if it names a host from the endpoints in the application's options.
//
// Threads: Thread-safe. Errors: INVALID_OPTION, if a file that is named cannot be used.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "belfry/client_options.h"
#include "belfry/error.h"
#include "client-lib/src/transport.h"
#include "common/authorization.h"
#include "net/rpc/client_connection.h"

namespace belfry::client {

// Returns the options for a call to a broker. `authorization` may be empty. A Deliver is at most
// 256 KiB unless one message is larger; payloads are at most 3 MiB by default. The receive limit
// allows for a broker with a much higher maximum, and still bounds what an untrusted peer can make
// the client allocate.
inline rpc::CallOptions CallOptions(const std::string& authorization, Compression compression) {
  rpc::CallOptions options{.receive_bytes_max = size_t{32} << 20,
                           .trusted_bytes = size_t{4} << 20,
                           .gzip = compression == Compression::kGzip};
  if (!authorization.empty()) options.metadata.emplace_back(kAuthorizationKey, authorization);
  return options;
}

class ConnectionOptions {
 public:
  explicit ConnectionOptions(const ClientOptions& options);

  Error Make(const Endpoint& endpoint, rpc::ClientOptions* options) const;
  Compression compression() const { return compression_; }

 private:
  const TlsOptions tls_;
  const Compression compression_;
  std::vector<std::string> hosts_;
};

}  // namespace belfry::client
