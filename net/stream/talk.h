// SPDX-License-Identifier: Apache-2.0
//
// The protocol side of one connection: it receives the client's bytes, and appends its replies to
// the connection's output.
//
// Lifecycle: created by the server's Service after the handshake, and destroyed before its
// connection. Threads: Confined to the connection's reactor.
#pragma once

#include <cstddef>
#include <string_view>

namespace belfry::stream {

class Talk {
 public:
  virtual ~Talk() = default;

  // The Talk buffers input that it cannot process yet, and Continue processes it later.
  virtual void OnInput(std::string_view bytes) = 0;
  virtual void Continue() = 0;
  // Returns false to pause input. The Talk calls Connection::ReadOn to resume.
  virtual bool reading() const = 0;
  // Returns true if Continue could process buffered input now.
  virtual bool behind() const = 0;
  // Called when the client has stopped sending. Buffered input is still processed.
  virtual void EndInput() = 0;
  // Called after output was written. Returns true if the broker may have more for this client.
  virtual bool OnRoom() = 0;
  // Called just before the output is written, so that the Talk can add what it has held back.
  virtual void OnTurnEnd() {}
  // Called when the client is gone altogether. Further output is discarded.
  virtual void OnGone() {}
  // Returns the memory that the Talk holds in addition to the connection's output
  // (reactor::Account).
  virtual size_t held_bytes() const { return 0; }
  // Called when the node is short of memory. The Talk tells the client and ends. Returns true if
  // only one of several streams was ended.
  virtual bool Evict() { return false; }
  // Asks the client to move to another node.
  virtual void GoAway() = 0;
  // Returns true if the connection should close once the output is written.
  virtual bool ending() const = 0;
};

}  // namespace belfry::stream
