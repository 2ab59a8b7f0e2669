// SPDX-License-Identifier: Apache-2.0
//
// How bytes go over one connected, non-blocking descriptor: plain or in TLS. Nothing here waits;
// what would block says which readiness it needs.
//
// Threads: Confined to its connection, which owns the descriptor and outlives the transport.
// Fails: kFailed is final; kEnd means the peer will send nothing more.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "net/reactor/write_batch.h"
#include "net/rpc/byte_chain.h"

namespace belfry::rpc {

// About what OpenSSL holds during a handshake.
inline constexpr size_t kHandshakeBytes = 48 << 10;

enum class IoOutcome { kDone, kWantRead, kWantWrite, kEnd, kFailed };

struct IoResult {
  IoOutcome outcome;
  size_t bytes = 0;  // moved before that outcome
};

class Transport {
 public:
  virtual ~Transport() = default;

  // From now on each packet has at most so many bytes of data: larger ones do not arrive
  // (PathWatch). 0: the kernel decides.
  virtual void LimitPackets(size_t bytes) = 0;

  virtual IoOutcome Handshake() = 0;
  // kDone with at least one byte, or why there is none.
  virtual IoResult Read(std::span<char> room) = 0;
  // Writes from the front of `chain`, in one go, and consumes what was written. kDone: the socket
  // took all that one go offers; there may be more in the chain.
  virtual IoResult Write(ByteChain& chain) = 0;
  // Describes all of `chain` for a batch. The next Write of that chain counts and consumes what the
  // batch has written. False: only Write can write it.
  virtual bool Offer(const ByteChain& /*chain*/, reactor::SocketWrite& /*write*/) { return false; }
  // Received bytes stand in this transport, about which the descriptor will not become readable.
  virtual bool HoldsInput() const = 0;
  // Tells the peer that nothing more comes.
  virtual void ShutdownWrite() = 0;
  // The protocol that ALPN chose in the handshake; empty if it chose none.
  virtual std::string_view Protocol() const { return {}; }
  // From the peer's verified certificate; empty without one. Known after the handshake.
  virtual std::string Principal() const = 0;
  // Why it failed, in the words of the system or of the TLS library; empty if it has not.
  virtual std::string Failure() const = 0;
};

}  // namespace belfry::rpc
