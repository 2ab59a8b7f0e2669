// SPDX-License-Identifier: Apache-2.0
//
// The certificates, keys and authorities that the configuration names, for each use, with the names
// of their keys for errors.
//
// Threads: Immutable functions.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/config/config.h"
#include "net/rpc/tls_context.h"

namespace belfry::auth {

// Of the listeners for clients: security.tls.
rpc::TlsFiles ClientTlsFiles(const config::Config& config);
// Between nodes, in both directions: security.peer_tls.
rpc::TlsFiles PeerTlsFiles(const config::PeerTlsConfig& tls);
// To redis.upstream.
rpc::TlsFiles UpstreamTlsFiles(const config::RedisConfig& redis);

// Whether the CA file does not vouch for the certificate, whatever their dates. Reads the files.
bool IsOfAnotherAuthority(const rpc::TlsFiles& files);
// When the last authority of the CA file that has signed the certificate's chain expires, in Unix
// seconds. None: no authority has signed it. Reads the files.
std::optional<int64_t> EndOfSigner(const rpc::TlsFiles& files);

}  // namespace belfry::auth
