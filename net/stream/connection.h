// SPDX-License-Identifier: Apache-2.0
//
// A client's socket, for protocols over a plain byte stream. It passes input to its Talk, and
// writes the Talk's output once, at the end of the turn.
//
//     handshake → open → farewell → closed
//
// In the farewell, all output is written and the client has one second to read it.
//
// Lifecycle: the host creates the connection, calls Start once, and releases it in OnClosed.
// Threads: Confined to its host's reactor, except for the function that AtHome returns. Ownership:
// owns the descriptor. Fails: by closing.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "net/reactor/reactor.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/call.h"
#include "net/rpc/connection_seat.h"
#include "net/rpc/path_watch.h"
#include "net/rpc/transport.h"
#include "net/stream/talk.h"

namespace belfry::stream {

class Connection final : public reactor::TurnEnd,
                         private rpc::ConnectionSeat::Occupant,
                         public std::enable_shared_from_this<Connection> {
 public:
  // Owns the connections of one reactor.
  class Host {
   public:
    virtual reactor::Reactor& reactor() = 0;
    // The buffer that all its connections read into, one at a time.
    virtual std::span<char> read_buffer() = 0;
    // Creates the connection's Talk, after the handshake.
    virtual std::unique_ptr<Talk> Open(Connection& connection) = 0;
    virtual void OnTlsFailure(const Connection& connection, const std::string& why) = 0;
    virtual void OnClosed(Connection& connection) = 0;

   protected:
    ~Host() = default;
  };

  Connection(Host& host, int fd, std::unique_ptr<rpc::Transport> transport,
             std::string peer_address);
  ~Connection();

  void Start();
  void Close();
  // Schedules Talk::GoAway for `time`. Pending output is still sent.
  void GoAwayAt(Instant time);

  // The Talk uses the functions below.
  reactor::Reactor& reactor() const { return host_.reactor(); }
  const rpc::PeerInfo& peer() const { return peer_; }
  // The protocol that ALPN negotiated; see rpc::Transport.
  std::string_view protocol() const { return transport_->Protocol(); }
  rpc::ByteChain& output() { return output_; }
  // Schedules a write for the end of the turn. Call it after adding output, or when the Talk ends.
  void Send() { host_.reactor().ScheduleTransmit(this); }
  // Resumes input once Talk::reading is true again.
  void ReadOn();
  // Sets a deadline at which the connection closes, unless Stay cancels it.
  void LeaveBy(Instant time);
  void Stay() { until_.reset(); }
  bool waits_for_client() const { return until_.has_value(); }
  // Hands the connection to `next`, which receives `input` first. A Talk calls this in its OnInput
  // or Continue, and is replaced after it returns.
  void GoOnWith(std::unique_ptr<Talk> next, std::string input) {
    next_talk_ = std::move(next);
    next_input_ = std::move(input);
  }
  // Returns the local address at which the client reached this node.
  std::string OwnAddress() const;
  // Returns a function that any thread may call. It runs `then` on this connection's reactor, if
  // the connection still has a Talk.
  std::function<void()> AtHome(std::function<void()> then);

  // Null before the handshake is complete, and once the connection is ending.
  Talk* talk() { return talk_.get(); }

 private:
  enum class State : uint8_t { kHandshake, kOpen, kFarewell, kClosed };

  void OnTurnEnd() override;
  bool OfferWrite(reactor::SocketWrite& write) override;
  void OnReadable() override;
  void OnWritable() override;
  void OnTick() override;

  void Handshake();
  void Read();
  // Lets the Talk process its buffered input, and returns true if it accepts no more for now.
  bool Holds();
  void HandOver();
  void AwaitInput();
  void Transmit();
  rpc::IoResult Write();
  // Handles the outcome of a read or write. Returns false if the input has ended, in which case the
  // connection may be closed.
  bool Goes(rpc::IoOutcome outcome);
  // Ends the input. Buffered requests still run, and get their replies unless the client is `gone`.
  void EndInput(bool gone);
  // Returns false, and closes the connection, if the peer is dead.
  bool LookAtPeer(Instant now);

  Host& host_;
  rpc::PeerInfo peer_;
  int fd_;
  const std::unique_ptr<rpc::Transport> transport_;
  rpc::PathWatch path_;
  std::shared_ptr<rpc::ConnectionSeat> seat_;
  rpc::ByteChain output_;
  // Null until the handshake is complete.
  std::unique_ptr<Talk> talk_;
  std::unique_ptr<Talk> next_talk_;
  std::string next_input_;
  State state_ = State::kHandshake;
  // Whether reading is paused because the Talk accepted no more input.
  bool held_ = false;
  // Whether the client has stopped sending, and whether it has also stopped receiving.
  bool input_ended_ = false;
  bool gone_ = false;
  // The deadline that LeaveBy set.
  std::optional<Instant> until_;
  std::optional<Instant> goes_away_at_;
  // When to check next whether the peer is alive. Unset if it has acknowledged all output.
  std::optional<Instant> look_at_;
};

}  // namespace belfry::stream
