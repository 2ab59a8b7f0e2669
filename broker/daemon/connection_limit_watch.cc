// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/connection_limit_watch.h"

#include <fmt/format.h>

#include <utility>

#include "net/reactor/host_port.h"

namespace belfry::daemon {
namespace {

std::string TextOf(const reactor::Acceptor::Full& full) {
  switch (full.limit) {
    case reactor::Acceptor::Limit::kConnections:
      return fmt::format(
          "new clients are refused: {} are connected, the maximum that limits.connections and "
          "LimitNOFILE allow; raise them, or add a node",
          full.most);
    case reactor::Acceptor::Limit::kPerAddress:
      return fmt::format(
          "new clients from {} are refused: {} are connected from that address, the maximum that "
          "limits.connections_per_address allows; raise it if they connect through a proxy or NAT",
          reactor::HostOf(full.peer_address), full.most);
    case reactor::Acceptor::Limit::kDescriptors:
      return "new clients are refused: the process is out of file descriptors; raise LimitNOFILE";
    case reactor::Acceptor::Limit::kMemory:
      return "new clients are refused: the node is near limits.memory; raise it, or add a node";
  }
  return {};
}

}  // namespace

void ConnectionLimitWatch::OnFull(const reactor::Acceptor::Full& full) {
  std::string text = TextOf(full);
  warnings_.Warn("too many connections", {{"address", full.peer_address}, {"why", text}});
  const MutexLock lock(mutex_);
  last_ = clock_.Now();
  problem_ = std::move(text);
}

std::optional<std::string> ConnectionLimitWatch::Problem() const {
  const MutexLock lock(mutex_);
  if (problem_.empty() || clock_.Now() - last_ > kShownFor) return std::nullopt;
  return problem_;
}

}  // namespace belfry::daemon
