// SPDX-License-Identifier: Apache-2.0
//
// Whether what one connection sends arrives at the other end, as the kernel knows it. A program
// that reads nothing is no trouble here: its kernel acknowledges what fits its window, and no more
// is sent.
//
//     sent     [ large ][ small ]      the kernel repeats `large`, more and more slowly
//     arrives            [ small ]     acknowledged out of order (SACK), or the peer's own packets
//                                      go on without acknowledging `large`: large packets are lost
//     arrives  nothing                 the network is cut, or the machine is gone; if it is cut in
//                                      this direction alone, the peer repeats what it has sent
//
// Lifecycle: Look while something is under way; Finish before the descriptor is closed. Threads:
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
  // `peer_address`: "10.0.0.7:51234".
  PathWatch(int fd, std::string_view peer_address, Instant now);

  // For Transport::LimitPackets.
  size_t packet_bytes() const { return packet_bytes_; }

  // True: something is under way, so look again later.
  bool Look(Instant now);
  bool is_stuck() const { return stuck_since_.has_value(); }
  // For how long the peer has acknowledged nothing of what was repeated.
  Duration unacknowledged(Instant now) const {
    return stuck_since_ ? now - *stuck_since_ : Duration(0);
  }
  bool loses_large_packets() const { return loses_large_packets_; }

  // The connection ends. Later ones with this host profit from what this one knows; and if its data
  // is stuck, the peer hears of the end at once, not behind that data.
  void Finish(Instant now);

 private:
  const int fd_;
  const std::string host_;
  const size_t packet_bytes_;
  uint64_t acknowledged_bytes_ = 0;
  std::optional<Instant> stuck_since_;
  // When the peer was first heard after that. Data that is repeated later should arrive.
  std::optional<Instant> heard_;
  // The peer has not got small packets either, since the last progress.
  bool is_cut_ = false;
  // Of the last look.
  struct Received {
    uint32_t segments = 0;
    uint32_t out_of_order = 0;
    uint64_t bytes = 0;
  };
  Received received_;
  bool loses_large_packets_ = false;
};

}  // namespace belfry::rpc
