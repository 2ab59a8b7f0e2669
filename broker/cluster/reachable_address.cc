// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/reachable_address.h"

#include <fmt/format.h>

#include "broker/config/address.h"

namespace belfry::cluster {
namespace {

// An IPv4 address as a socket for both families shows it.
constexpr std::string_view kMappedPrefix = "::ffff:";

std::string WithPort(std::string_view host, uint16_t port) {
  const bool mapped = host.substr(0, kMappedPrefix.size()) == kMappedPrefix &&
                      host.find('.') != std::string_view::npos;
  if (mapped) host.remove_prefix(kMappedPrefix.size());
  const bool v6 = host.find(':') != std::string_view::npos;
  return v6 ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

}  // namespace

std::string ReachableAddress(std::string_view said, std::string_view heard_from) {
  const StatusOr<config::Address> address = config::ParseAddress(said);
  // A name is one that the operator has advertised.
  if (!address.ok()) return config::ParseHostPort(said).ok() ? std::string(said) : std::string();
  if (address->port == 0) return {};
  const bool loopback = config::IsLoopback(*address);
  if (loopback || config::IsAnyInterface(*address)) {
    const StatusOr<config::Address> from = config::ParseAddress(heard_from);
    if (from.ok() && !(loopback && config::IsLoopback(*from))) {
      return WithPort(from->host, address->port);
    }
  }
  return WithPort(address->host, address->port);
}

bool IsClosedToUs(std::string_view said, std::string_view heard_from) {
  const StatusOr<config::Address> address = config::ParseAddress(said);
  const StatusOr<config::Address> from = config::ParseAddress(heard_from);
  return address.ok() && from.ok() && config::IsLoopback(*address) && !config::IsLoopback(*from);
}

}  // namespace belfry::cluster
