// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/connection_options.h"

#include <chrono>
#include <utility>

#include "client-lib/src/make_error.h"
#include "client-lib/src/tls_files.h"
#include "common/unix_address.h"
#include "net/reactor/host_port.h"
#include "net/rpc/tls_context.h"

namespace belfry::client {
namespace {

// The flow control windows, which limit unread data. They suffice for a fast link with high
// latency.
constexpr uint32_t kStreamWindowBytes = 4 << 20;
constexpr uint32_t kConnectionWindowBytes = 8 << 20;
// The session's own heartbeats find a dead broker; HTTP/2 pings only keep middleboxes awake.
constexpr Duration kPingInterval = std::chrono::seconds(30);
constexpr int kPingIntervalsMax = 2;
// Sessions and fetches have their own, shorter timeouts.
constexpr Duration kConnectTimeout = std::chrono::hours(24);

}  // namespace

ConnectionOptions::ConnectionOptions(const ClientOptions& options)
    : tls_(options.tls), compression_(options.compression) {
  for (const std::string& endpoint : options.endpoints) {
    if (!IsUnixAddress(endpoint)) hosts_.emplace_back(reactor::HostOf(endpoint));
  }
}

Error ConnectionOptions::Make(const Endpoint& endpoint, rpc::ClientOptions* options) const {
  options->address = endpoint.name;
  options->shortcuts = endpoint.shortcuts;
  options->first_address = endpoint.first_address;
  options->connect_timeout = kConnectTimeout;
  options->ping_interval = kPingInterval;
  options->ping_intervals_max = kPingIntervalsMax;
  options->limits.stream_window_bytes = kStreamWindowBytes;
  options->limits.connection_window_bytes = kConnectionWindowBytes;
  if (tls_.ca_file.empty()) return Error();
  if (Error error = CheckTlsFiles(tls_)) return error;
  auto context = rpc::LoadClientTls({.cert = tls_.cert_file,
                                     .key = tls_.key_file,
                                     .client_ca = tls_.ca_file,
                                     .table = "tls",
                                     .cert_key = "cert_file",
                                     .key_key = "key_file",
                                     .ca_key = "ca_file"});
  if (!context.ok()) return MakeError(ErrorCode::kInvalidOption, MessageOf(context.status()));
  options->tls_context = *std::move(context);
  options->tls_other_names = hosts_;
  return Error();
}

}  // namespace belfry::client
