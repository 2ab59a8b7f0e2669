// SPDX-License-Identifier: Apache-2.0
//
// Plaintext: one read per Read, one sendmsg of up to 64 pieces or 256 KiB per Write, or one for
// each packet while their size is limited. Threads: Confined to its connection. Fails: see
// transport.h.
#pragma once

#include <span>
#include <string>

#include "net/rpc/transport.h"

namespace belfry::rpc {

class SocketTransport final : public Transport {
 public:
  explicit SocketTransport(int fd) : fd_(fd) {}

  void LimitPackets(size_t bytes) override { packet_bytes_ = bytes; }
  IoOutcome Handshake() override { return IoOutcome::kDone; }
  IoResult Read(std::span<char> room) override;
  IoResult Write(ByteChain& chain) override;
  bool Offer(const ByteChain& chain, reactor::SocketWrite& write) override;
  bool HoldsInput() const override { return false; }
  void ShutdownWrite() override;
  std::string Principal() const override { return {}; }
  std::string Failure() const override;

 private:
  IoOutcome OutcomeOf(int error, IoOutcome blocked);
  // In one system call.
  IoResult Send(ByteChain& chain);

  const int fd_;
  size_t packet_bytes_ = 0;
  int error_ = 0;
  // Bytes at the front of the chain that a batch has written.
  size_t written_ahead_ = 0;
};

}  // namespace belfry::rpc
