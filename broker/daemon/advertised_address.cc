// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/advertised_address.h"

#include <absl/strings/match.h>
#include <netdb.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "broker/config/address.h"
#include "broker/config/default_node_id.h"
#include "broker/daemon/start_check.h"
#include "net/rpc/tls_context.h"

namespace belfry::daemon {
namespace {

std::vector<reactor::HostPort> ResolveHost(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (getaddrinfo(name.c_str(), nullptr, &hints, &first) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(first, &freeaddrinfo);
  std::vector<reactor::HostPort> addresses;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    char host[NI_MAXHOST];
    if (getnameinfo(each->ai_addr, each->ai_addrlen, host, sizeof(host), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      addresses.push_back({.host = host, .v6 = each->ai_family == AF_INET6});
    }
  }
  return addresses;
}

// A name that all nodes share would not lead to this one. Clients accept such a certificate at any
// address, because they were given that name.
bool IsOwnName(const std::string& name, const config::Config& config) {
  if (name.starts_with('*')) return false;
  const std::vector<reactor::HostPort> addresses = ResolveHost(name);
  const auto is_local = [](const reactor::HostPort& address) {
    return reactor::IsLoopback(address) || BindError(address) == 0;
  };
  if (addresses.empty()) return false;
  if (std::ranges::all_of(addresses, is_local)) return true;
  // Behind NAT, the name leads to an address of the router.
  const auto first_label = [](const std::string& host) { return host.substr(0, host.find('.')); };
  return name.find('.') != std::string::npos &&
         (absl::EqualsIgnoreCase(first_label(name), first_label(config.node.id)) ||
          absl::EqualsIgnoreCase(first_label(name), first_label(config::MachineName())));
}

// Empty: clients are to use the address.
std::string NameInCertificate(const config::Config& config, const reactor::HostPort& listening) {
  if (config.security.tls.cert.empty() || config.listen.peer.empty()) return "";
  const auto chain = rpc::ReadCertificateFacts("security.tls.cert", config.security.tls.cert);
  if (!chain.ok()) return "";
  const rpc::CertificateFacts& own = chain->front();
  const bool names_address = std::ranges::any_of(own.addresses, [&](const std::string& address) {
    return listening.any_interface() ? !reactor::IsLoopback(address) : address == listening.host;
  });
  if (names_address) return "";
  std::vector<std::string> names = own.hosts;
  const bool is_loopback = reactor::IsLoopback(listening);
  if (!is_loopback) std::erase(names, "localhost");
  const bool are_own = std::ranges::all_of(
      names, [&config](const std::string& name) { return IsOwnName(name, config); });
  if (names.empty() || !are_own) return "";
  // The longest is the one that clients can resolve without a search domain.
  return std::ranges::max(names, {}, &std::string::size);
}

}  // namespace

reactor::HostPort AdvertisedAddress(const config::Config& config,
                                    const reactor::HostPort& listening) {
  if (const auto address = config::ParseHostPort(config.advertise.grpc); address.ok()) {
    // Other nodes take a numeric loopback address for one that only this machine can use.
    if (config::IsLoopback(*address)) return {.host = "localhost", .port = address->port};
    return {.host = address->host,
            .port = address->port,
            .v6 = address->host.find(':') != std::string::npos};
  }
  // Other nodes send no clients to port 0.
  if (listening.is_unix) return {.host = "0.0.0.0"};
  const std::string name = NameInCertificate(config, listening);
  return name.empty() ? listening : reactor::HostPort{.host = name, .port = listening.port};
}

}  // namespace belfry::daemon
