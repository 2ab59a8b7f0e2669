// SPDX-License-Identifier: Apache-2.0
//
// Hosts to which large packets do not arrive while small ones do. That happens behind tunnels and
// VPNs that carry smaller packets than the network before them, if a firewall drops the ICMP
// messages that say so (RFC 2923, 2.1). New connections with such a host send small packets.
//
// One table for each process, as the kernel has one of routes: what one connection finds out holds
// for all. Threads: Thread-safe. Bounds: kHostsMax hosts, each for kForgetAfter.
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

// Cause and cure, for the log and for operators.
inline constexpr std::string_view kLargePacketsLost =
    "large packets to this host are lost, as happens on a tunnel or VPN with a smaller MTU; small "
    "packets are sent instead. Lower the MTU of the network interface to match the tunnel";

class NarrowPaths {
 public:
  static constexpr size_t kHostsMax = 4096;
  // Then large packets are tried again: the path may have been repaired.
  static constexpr Duration kForgetAfter = std::chrono::hours(1);
  // Any path of IPv6 takes them with all headers (RFC 8200, 5).
  static constexpr size_t kFirstBytes = 1200;
  static constexpr size_t kLeastBytes = 300;

  static NarrowPaths& OfProcess();

  // How many bytes of data a packet to this host may have. 0: the kernel decides.
  size_t PacketBytes(std::string_view host, Instant now);
  // Packets of `packet_bytes` (as above) do not arrive there.
  void Narrow(std::string_view host, size_t packet_bytes, Instant now);

  // How often a path was found to be narrower than it was thought to be.
  uint64_t found() const { return found_.load(std::memory_order_relaxed); }
  // Hosts found since the last call, for the log.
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
