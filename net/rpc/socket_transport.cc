// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/socket_transport.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace belfry::rpc {
namespace {

constexpr size_t kPiecesPerWrite = 64;
// While their size is limited.
constexpr int kPacketsPerWrite = 64;

// Leaves the first `bytes` of the pieces. Returns how many pieces that are.
size_t Trim(iovec* pieces, size_t count, size_t bytes) {
  for (size_t i = 0; i < count; ++i) {
    if (pieces[i].iov_len >= bytes) {
      pieces[i].iov_len = bytes;
      return i + 1;
    }
    bytes -= pieces[i].iov_len;
  }
  return count;
}

}  // namespace

IoOutcome SocketTransport::OutcomeOf(int error, IoOutcome blocked) {
  if (error == EAGAIN) return blocked;
  error_ = error;
  return IoOutcome::kFailed;
}

std::string SocketTransport::Failure() const {
  return error_ == 0 ? std::string() : std::generic_category().message(error_);
}

IoResult SocketTransport::Read(std::span<char> room) {
  ssize_t bytes;
  do {
    bytes = recv(fd_, room.data(), room.size(), 0);
  } while (bytes < 0 && errno == EINTR);
  if (bytes > 0) return {IoOutcome::kDone, static_cast<size_t>(bytes)};
  if (bytes == 0) return {IoOutcome::kEnd};
  return {OutcomeOf(errno, IoOutcome::kWantRead)};
}

bool SocketTransport::Offer(const ByteChain& chain, reactor::SocketWrite& write) {
  if (chain.empty() || packet_bytes_ != 0 || written_ahead_ != 0) return false;
  write.fd = fd_;
  write.count = chain.FillIovec(write.pieces.data(), write.pieces.size());
  write.written = &written_ahead_;
  // With that many there may be more.
  return write.count < write.pieces.size();
}

IoResult SocketTransport::Write(ByteChain& chain) {
  if (const size_t ahead = std::exchange(written_ahead_, 0); ahead != 0) {
    chain.Consume(ahead);
    const IoResult rest = chain.empty() ? IoResult{IoOutcome::kDone} : Send(chain);
    return {rest.outcome, ahead + rest.bytes};
  }
  if (packet_bytes_ == 0) return Send(chain);
  IoResult total = {IoOutcome::kDone};
  for (int i = 0; i < kPacketsPerWrite && !chain.empty(); ++i) {
    const IoResult sent = Send(chain);
    total.bytes += sent.bytes;
    total.outcome = sent.outcome;
    if (sent.outcome != IoOutcome::kDone) break;
  }
  return total;
}

IoResult SocketTransport::Send(ByteChain& chain) {
  iovec pieces[kPiecesPerWrite];
  msghdr message = {};
  message.msg_iov = pieces;
  message.msg_iovlen = chain.FillIovec(pieces, kPiecesPerWrite);
  int flags = MSG_NOSIGNAL;
  if (packet_bytes_ != 0) {
    message.msg_iovlen = Trim(pieces, message.msg_iovlen, packet_bytes_);
    // The kernel adds nothing to this packet, also if it has to wait.
    flags |= MSG_EOR;
  }
  size_t offered = 0;
  for (size_t i = 0; i < message.msg_iovlen; ++i) offered += pieces[i].iov_len;
  ssize_t written;
  do {
    written = sendmsg(fd_, &message, flags);
  } while (written < 0 && errno == EINTR);
  if (written < 0) return {OutcomeOf(errno, IoOutcome::kWantWrite)};
  const auto bytes = static_cast<size_t>(written);
  chain.Consume(bytes);
  // A short write means a full socket; asking again would only be told so.
  return {bytes < offered ? IoOutcome::kWantWrite : IoOutcome::kDone, bytes};
}

void SocketTransport::ShutdownWrite() { shutdown(fd_, SHUT_WR); }

}  // namespace belfry::rpc
