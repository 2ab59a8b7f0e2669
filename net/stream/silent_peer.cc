// SPDX-License-Identifier: Apache-2.0
#include "net/stream/silent_peer.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <chrono>

namespace belfry::stream {
namespace {

// A single unanswered retransmission or probe may simply still be in flight.
constexpr int kUnansweredMin = 2;

}  // namespace

PeerState StateOfPeer(int fd, Duration silence) {
  int unacknowledged = 0;
  if (ioctl(fd, SIOCOUTQ, &unacknowledged) != 0 || unacknowledged == 0) return PeerState::kHasAll;
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return PeerState::kAnswers;
  const int unanswered = info.tcpi_retransmits + info.tcpi_probes;
  const Duration since = std::chrono::milliseconds(info.tcpi_last_ack_recv);
  return unanswered >= kUnansweredMin && since >= silence ? PeerState::kSilent
                                                          : PeerState::kAnswers;
}

void SetKeepAlive(int fd, const KeepAlive& keep_alive) {
  const auto set = [fd](int level, int option, int value) {
    setsockopt(fd, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, keep_alive.after_seconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, keep_alive.every_seconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, keep_alive.probes);
}

}  // namespace belfry::stream
