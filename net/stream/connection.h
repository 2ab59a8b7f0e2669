// SPDX-License-Identifier: Apache-2.0
//
// A client's socket, for protocols over a plain stream of bytes: brings what comes in to its Talk,
// and writes what that has to say once, at the end of the turn.
//
//     handshake → open → farewell (the last words are out; a second for the client to read them) →
//     closed
//
// Lifecycle: made by its host, Start()ed once, reports its end to the host, which lets go of it.
// Threads: Confined to its host's reactor, but for what AtHome returns. Ownership: of the
// descriptor, too. Fails: by closing.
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
                         private reactor::Account,
                         public std::enable_shared_from_this<Connection> {
 public:
  // The connections of one reactor.
  class Host {
   public:
    virtual reactor::Reactor& reactor() = 0;
    // What all of them read into, one after the other.
    virtual std::span<char> read_buffer() = 0;
    // After the handshake.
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
  // The client is sent away then, with what it still is to hear.
  void GoAwayAt(Instant time);

  // For the Talk.
  reactor::Reactor& reactor() const { return host_.reactor(); }
  const rpc::PeerInfo& peer() const { return peer_; }
  // See rpc::Transport.
  std::string_view protocol() const { return transport_->Protocol(); }
  rpc::ByteChain& output() { return output_; }
  // There is something in the output, or the end has come.
  void Send() { host_.reactor().ScheduleTransmit(this); }
  // It may take input again: see Talk::reading.
  void ReadOn();
  // The client is to be gone by then, unless Stay comes before.
  void LeaveBy(Instant time);
  void Stay() { until_.reset(); }
  bool waits_for_client() const { return until_.has_value(); }
  // Called by a Talk in its OnInput or Continue: `next` takes over the connection afterwards, and
  // begins with this input.
  void GoOnWith(std::unique_ptr<Talk> next, std::string input) {
    next_talk_ = std::move(next);
    next_input_ = std::move(input);
  }
  // By which address the client has reached this node.
  std::string OwnAddress() const;
  // Runs `then` on the reactor if the Talk is still there then. What is returned may be called on
  // any thread.
  std::function<void()> AtHome(std::function<void()> then);

  // None: the handshake is not over, or the connection is.
  Talk* talk() { return talk_.get(); }

 private:
  enum class State : uint8_t { kHandshake, kOpen, kFarewell, kClosed };

  void OnTurnEnd() override;
  bool OfferWrite(reactor::SocketWrite& write) override;
  void OnReadable() override;
  void OnWritable() override;
  void OnTick() override;
  size_t held_bytes() const override;
  const std::string& peer_address() const override { return peer_.address; }
  size_t Evict() override;

  void Handshake();
  void Read();
  // The talk takes no more for now.
  bool Holds();
  void HandOver();
  void AwaitInput();
  void Transmit();
  rpc::IoResult Write();
  // False: the client sends no more, and the connection may be over.
  bool Goes(rpc::IoOutcome outcome);
  // What the client has sent is done all the same, and it gets the replies if it is still there.
  void EndInput(bool gone);
  // False: nobody is there any more, and it is closed.
  bool LookAtPeer(Instant now);

  Host& host_;
  rpc::PeerInfo peer_;
  int fd_;
  const std::unique_ptr<rpc::Transport> transport_;
  rpc::PathWatch path_;
  std::shared_ptr<rpc::ConnectionSeat> seat_;
  rpc::ByteChain output_;
  // From the handshake on.
  std::unique_ptr<Talk> talk_;
  std::unique_ptr<Talk> next_talk_;
  std::string next_input_;
  State state_ = State::kHandshake;
  // The talk took no more, when there was something to read.
  bool held_ = false;
  // The client sends no more; it does not read either.
  bool input_ended_ = false;
  bool gone_ = false;
  bool evicted_ = false;
  // When it must be gone, or have got on.
  std::optional<Instant> until_;
  std::optional<Instant> goes_away_at_;
  // When to look whether the client is still there. None: it has acknowledged all that was written.
  std::optional<Instant> look_at_;
};

}  // namespace belfry::stream
