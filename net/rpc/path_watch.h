// SPDX-License-Identifier: Apache-2.0
//
// Uses the kernel's TCP statistics to detect whether a connection's data reaches the peer. A peer
// program that reads nothing raises no alarm: its kernel acknowledges what fits its window, and no
// more is sent.
//
//     sent     [ large ][ small ]      the kernel retransmits `large`, with backoff
//     arrives            [ small ]     acknowledged out of order (SACK), or the peer's own packets
//                                      continue without acknowledging `large`: large packets are
//                                      lost
//     arrives  nothing                 the network is cut, or the machine is gone; if it is cut in
//                                      this direction alone, the peer retransmits its own data
//
// Lifecycle: Look while data is in flight; Finish before the descriptor is closed. Threads:
// Confined to its connection. Source: tcp(7), and struct tcp_info of Linux.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"

namespace belfry::rpc {

class PathWatch {
 public:
  // `peer_address` has the form "10.0.0.7:51234".
  PathWatch(int fd, std::string_view peer_address, Instant now);

  // Returns the limit to pass to Transport::LimitPackets.
  size_t packet_bytes() const { return packet_bytes_; }

  // Samples the socket. Returns true if data is in flight, so that the caller looks again later.
  bool Look(Instant now);
  bool is_stuck() const { return stuck_since_.has_value(); }
  // Returns how long the retransmitted data has remained unacknowledged.
  Duration unacknowledged(Instant now) const {
    return stuck_since_ ? now - *stuck_since_ : Duration(0);
  }
  bool loses_large_packets() const { return loses_large_packets_; }

  // Records a loss of large packets for later connections with this host. If data is stuck, makes
  // the close send a reset, so that the peer need not wait behind that data.
  void Finish(Instant now);

 private:
  const int fd_;
  const std::string host_;
  const size_t packet_bytes_;
  uint64_t acknowledged_bytes_ = 0;
  std::optional<Instant> stuck_since_;
  // When the peer was first heard from after `stuck_since_`. Later retransmissions should arrive.
  std::optional<Instant> heard_;
  // Whether small packets have also been lost since the peer last acknowledged new data.
  bool is_cut_ = false;
  // The receive counters as of the last Look.
  struct Received {
    uint32_t segments = 0;
    uint32_t out_of_order = 0;
    uint64_t bytes = 0;
  };
  Received received_;
  bool loses_large_packets_ = false;
};

}  // namespace belfry::rpc
