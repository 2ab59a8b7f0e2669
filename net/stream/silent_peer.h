// SPDX-License-Identifier: Apache-2.0
//
// Detects a dead peer on a TCP connection. A program that merely reads nothing is alive: its kernel
// keeps answering, for hours if need be. TCP_USER_TIMEOUT is unsuitable, because it closes such a
// connection too. Keep-alive probes are sent only while no data is in flight.
//
// Threads: a pure function of what the kernel knows. Source: tcp(7), and struct tcp_info of Linux.
#pragma once

#include <cstdint>

#include "common/clock.h"

namespace belfry::stream {

enum class PeerState : uint8_t {
  // The peer has acknowledged all data.
  kHasAll,
  kAnswers,
  // Data is in flight, and the peer has acknowledged nothing for `silence`, despite retries.
  kSilent,
};

PeerState StateOfPeer(int fd, Duration silence);

// When the kernel probes an idle peer, and how many probes it sends before it gives up.
struct KeepAlive {
  int after_seconds;
  int every_seconds;
  int probes;
};
void SetKeepAlive(int fd, const KeepAlive& keep_alive);

}  // namespace belfry::stream
