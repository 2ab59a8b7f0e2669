// SPDX-License-Identifier: Apache-2.0
//
// Records the hosts behind a path MTU black hole, where large packets are lost and small packets
// arrive. This happens on tunnels and VPNs with a smaller MTU than the network before them, if a
// firewall drops the ICMP messages that report the MTU (RFC 2923, 2.1). New connections with such a
// host send small packets.
//
// Each process has one table, so a limit that one connection discovers applies to all later
// connections. Threads: Thread-safe. Bounds: kHostsMax hosts, each for kForgetAfter.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::reactor {

// The cause and the fix, for the log and for operators.
inline constexpr std::string_view kLargePacketsLost =
    "large packets to this host are lost, as happens on a tunnel or VPN with a smaller MTU; small "
    "packets are sent instead. Lower the MTU of the network interface to match the tunnel";

class NarrowPaths {
 public:
  static constexpr size_t kHostsMax = 4096;
  // After this time large packets are tried again, because the path may have been repaired.
  static constexpr Duration kForgetAfter = std::chrono::hours(1);
  // Every IPv6 path carries a payload of this size plus all headers (RFC 8200, 5).
  static constexpr size_t kFirstBytes = 1200;
  static constexpr size_t kLeastBytes = 300;

  static NarrowPaths& OfProcess();

  // Returns the maximum payload of a packet to this host, or 0 if the kernel decides.
  size_t PacketBytes(std::string_view host, Instant now);
  // Lowers the host's limit, because packets were lost under the limit `packet_bytes`, a result of
  // PacketBytes.
  void Narrow(std::string_view host, size_t packet_bytes, Instant now);

  // Returns how many times Narrow has recorded a limit.
  uint64_t found() const { return found_.load(std::memory_order_relaxed); }
  // Returns the hosts that were narrowed since the last call, for the log.
  std::vector<std::string> TakeNews();

 private:
  struct Path {
    size_t packet_bytes;
    Instant since;
  };

  std::atomic<uint64_t> found_{0};
  Mutex mutex_;
  std::map<std::string, Path, std::less<>> paths_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::string> news_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::reactor
