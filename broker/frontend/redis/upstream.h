// SPDX-License-Identifier: Apache-2.0
//
// The interface of one connection to the upstream, the Redis server behind this node that runs the
// commands Belfry lacks. The connection opens by itself, logs in and sets up the requested
// UpstreamState. Output that is sent earlier waits until then.
//
//     output().Append(…), Send()  ─▶  OnUpstreamBytes …  ─▶  OnUpstreamLost
//
// Lifecycle: destroy it to close it, at any time except inside OnUpstreamBytes. Threads: Confined
// to its user's reactor. Fails: calls OnUpstreamLost once, as its last callback.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/frontend/redis/reply_writer.h"
#include "common/clock.h"
#include "net/rpc/byte_chain.h"

namespace belfry::frontend::redis {

// The state in which a connection starts.
struct UpstreamState {
  Resp resp = Resp::k2;
  int64_t database = 0;
  // The name for CLIENT SETNAME. May be empty.
  std::string name{};
  // The interval between connection attempts while the upstream restarts.
  Duration dials_every = std::chrono::milliseconds(100);
};

struct UpstreamLoss {
  enum class Kind : uint8_t {
    // The upstream is unavailable. With every kind but kBroken, no request has reached it.
    kAway,
    // The server is not Redis, or rejects this node. Retrying will not help.
    kRefused,
    // The upstream does not support the requested UpstreamState.
    kStateRefused,
    // The upstream runs a script, and does nothing else until the script ends or is killed.
    kBusy,
    // The connection was open, so requests may have been executed.
    kBroken,
  };
  Kind kind = Kind::kAway;
  // The reason, which starts with the upstream's address.
  std::string why{};
};

class Upstream {
 public:
  class User {
   public:
    // Receives pieces of replies. Returning false means invalid RESP, and ends the connection.
    virtual bool OnUpstreamBytes(std::string_view bytes) = 0;
    // Called when all output has been written.
    virtual void OnUpstreamRoom() = 0;
    virtual void OnUpstreamLost(const UpstreamLoss& loss) = 0;

   protected:
    ~User() = default;
  };

  virtual ~Upstream() = default;

  // The buffer for requests. Call Send after appending to it.
  virtual rpc::ByteChain& output() = 0;
  // Schedules a write for the end of the turn.
  virtual void Send() = 0;
  // Half-closes the connection once all output is written.
  virtual void EndOutput() = 0;
  // Pauses or resumes reading. A new connection reads.
  virtual void SetReading(bool reading) = 0;
  // Whether the connection is established and logged in.
  virtual bool open() const = 0;
  // The server's unique run_id, or empty if it is unknown.
  virtual std::string_view run_id() const = 0;
  // Reports a failover to the server `run_id`. A connection to any other server breaks.
  virtual void MoveTo(std::string_view run_id) = 0;
};

// Opens a connection after `pause`.
using UpstreamOpen = std::function<std::unique_ptr<Upstream>(const UpstreamState& state,
                                                             Duration pause, Upstream::User& user)>;

}  // namespace belfry::frontend::redis
