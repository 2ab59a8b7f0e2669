// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/path_watch.h"

// The tcp_info of netinet/tcp.h lacks the newer fields.
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "net/reactor/host_port.h"
#include "net/reactor/narrow_paths.h"

namespace belfry::rpc {
namespace {

// After two retransmissions, the kernel has sent the data three times.
constexpr int kRetransmitsMin = 2;
// If data has been stuck for this long, closing the connection resets it instead of waiting.
constexpr Duration kAbortAfterStuck = std::chrono::seconds(3);

}  // namespace

PathWatch::PathWatch(int fd, std::string_view peer_address, Instant now)
    : fd_(fd),
      host_(reactor::HostOf(peer_address)),
      packet_bytes_(reactor::NarrowPaths::OfProcess().PacketBytes(host_, now)) {}

bool PathWatch::Look(Instant now) {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(fd_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  if (info.tcpi_bytes_acked != acknowledged_bytes_) {
    acknowledged_bytes_ = info.tcpi_bytes_acked;
    stuck_since_.reset();
    heard_.reset();
    is_cut_ = loses_large_packets_ = false;
  }
  const Received before = std::exchange(
      received_, {info.tcpi_data_segs_in, info.tcpi_rcv_ooopack, info.tcpi_bytes_received});
  // After a reset nothing is in flight, so keep the earlier findings about the path.
  if (info.tcpi_unacked == 0) return false;
  if (info.tcpi_retransmits == 0) return true;
  const Instant sent = now - std::chrono::milliseconds(info.tcpi_last_data_sent);
  // A data packet that acknowledges nothing new updates only tcpi_last_data_recv.
  const Instant heard =
      now - std::chrono::milliseconds(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
  // `sent` is the latest retransmission of the stuck data, which may not be the first.
  if (!stuck_since_) stuck_since_ = sent;
  if (!heard_ && (heard > *stuck_since_ || info.tcpi_sacked != 0)) heard_ = heard;
  // If the peer retransmits data that has already arrived, even our small ACKs are being lost.
  is_cut_ = is_cut_ || (received_.segments != before.segments && received_.bytes == before.bytes &&
                        received_.out_of_order == before.out_of_order);
  const bool is_overdue = now - sent > 2 * std::chrono::microseconds(info.tcpi_rtt);
  const bool others_arrive = heard_ && sent > *heard_ && is_overdue;
  const bool is_large = info.tcpi_bytes_sent - info.tcpi_bytes_retrans >
                        info.tcpi_bytes_acked + reactor::NarrowPaths::kLeastBytes;
  loses_large_packets_ =
      !is_cut_ && (loses_large_packets_ ||
                   (others_arrive && is_large && info.tcpi_retransmits >= kRetransmitsMin));
  return true;
}

void PathWatch::Finish(Instant now) {
  Look(now);
  if (loses_large_packets_) reactor::NarrowPaths::OfProcess().Narrow(host_, packet_bytes_, now);
  if (!loses_large_packets_ && unacknowledged(now) < kAbortAfterStuck) return;
  const linger at_once = {.l_onoff = 1, .l_linger = 0};
  setsockopt(fd_, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

}  // namespace belfry::rpc
