// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/address_limits.h"

#include <arpa/inet.h>

#include <chrono>
#include <utility>

namespace belfry::frontend::pusher {
namespace {

// In this time an address may open as many sockets as it may have.
constexpr auto kRefillTime = std::chrono::seconds(10);

std::string NetworkOf(const std::string& host) {
  constexpr size_t kPrefixBytes = 8;
  in6_addr address{};
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1 || IN6_IS_ADDR_V4MAPPED(&address)) {
    return host;
  }
  return {reinterpret_cast<const char*>(&address), kPrefixBytes};
}

}  // namespace

bool AddressLimits::Enter(const std::string& host, uint64_t most, Instant now) {
  const reactor::TokenBucket full(static_cast<double>(most) / kRefillTime.count(),
                                  static_cast<double>(most));
  const MutexLock lock(mutex_);
  Address& address = addresses_.try_emplace(NetworkOf(host), Address{full}).first->second;
  if (std::exchange(address.most, most) != most) address.openings = full;
  if (address.sockets >= most || !address.openings.Take(now)) return false;
  ++address.sockets;
  address.entered_at = now;
  return true;
}

void AddressLimits::Leave(const std::string& host) {
  const MutexLock lock(mutex_);
  --addresses_.at(NetworkOf(host)).sockets;
}

void AddressLimits::Sweep(Instant now) {
  const MutexLock lock(mutex_);
  if (now - swept_at_ < kRefillTime) return;
  swept_at_ = now;
  absl::erase_if(addresses_, [now](const auto& each) {
    return each.second.sockets == 0 && now - each.second.entered_at >= kRefillTime;
  });
  if (addresses_.size() < addresses_.capacity() / 8) addresses_.rehash(0);
}

size_t AddressLimits::size() const {
  const MutexLock lock(mutex_);
  return addresses_.size();
}

}  // namespace belfry::frontend::pusher
