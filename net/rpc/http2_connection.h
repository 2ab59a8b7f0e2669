// SPDX-License-Identifier: Apache-2.0
//
// One connection, accepted by a server or dialled by a client: moves bytes between its transport
// and its Http2Session when the descriptor is ready, and lets time end it. Reads in the turn, into
// its host's buffer, so an idle connection owns none; writes once, at the end of the turn, so that
// all that a turn produced goes out together.
//
//   handshake -> open -> linger -> closed
//                ^  |
//               moving
// Linger: the last words (GOAWAY) are out or on their way, what comes in is thrown away for a
// second, so that the peer can read them; closing at once would make the kernel send a reset
// instead. Left out if limits.linger is zero.
// Moving: between two reactors, asked for by its sole call. Nothing is read, written, timed or
// told. At the end of the turn (or when its host stops) Leave takes it out of everything of the old
// reactor; then it travels in a post, which holds the only reference; Arrive and Resume are the
// other half.
//
// Lifecycle: made by its host, seated, Start()ed once, reports its end to the host, which lets go
// of it. Threads: Confined to the reactor of its host. Ownership: of the descriptor, too. Fails: by
// closing; each call's handler learns how.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/call.h"
#include "net/rpc/connection_seat.h"
#include "net/rpc/connection_timeouts.h"
#include "net/rpc/http2_session.h"
#include "net/rpc/path_watch.h"
#include "net/rpc/transport.h"

namespace belfry::rpc {

class Http2Connection final : public reactor::TurnEnd,
                              private Http2Session::Owner,
                              private ConnectionSeat::Occupant,
                              private reactor::Account,
                              public std::enable_shared_from_this<Http2Connection> {
 public:
  // Who made the connection: a server's host on one reactor, or a client.
  class Host {
   public:
    virtual const Http2Environment& environment() const = 0;
    // Something came in, and was dealt with.
    virtual void OnInput(Http2Connection&) {}
    // Why one side refuses the other in the TLS handshake. Then it is closed.
    virtual void OnTlsFailure(const Http2Connection&, const std::string& /*why*/) {}
    virtual void OnConnectionClosed(Http2Connection& connection, const Status& how) = 0;
    // Whether the connection could go on there; if so, HandOver may follow.
    virtual bool HasSiblingOn(const reactor::Reactor&) const { return false; }
    virtual void HandOver(Http2Connection&, const reactor::Reactor&) {}

   protected:
    ~Host() = default;
  };

  // `transport` works on `fd`, which is the connection's from here on.
  Http2Connection(Host& host, int fd, std::unique_ptr<Transport> transport,
                  std::string peer_address);
  ~Http2Connection();

  // False if the kernel watches no more descriptors: nothing will ever come.
  bool TakeSeat();
  void Start();
  // Two-step GOAWAY; closes when the last call has ended.
  void Drain();
  // Sends now what would go out at the end of the turn. Not from a callback of its calls.
  void Flush();
  // See ClientConnection.
  int TakeInput();
  void ReturnInput(bool readable);
  // GOAWAY if it can still be written, then closed at once. If it is about to move it leaves, and
  // its new host does the rest.
  void Stop(const Status& how);
  // Closed at once, and nobody is told: neither host nor handlers. Its host keeps it until control
  // has returned to the reactor.
  void Abandon();

  // On the thread of its new host, which has it in its list. False if it had to be closed.
  bool Arrive(Host& host);
  // Tells the call, and goes on where MoveTo stopped.
  void Resume();

  const PeerInfo& peer() const { return peer_; }
  const std::string& peer_address() const override { return peer_.address; }
  std::optional<Duration> round_trip() const { return timeouts_.round_trip(); }
  // Null before the handshake is done.
  Http2Session* session() { return session_.has_value() ? &*session_ : nullptr; }
  // Where the host keeps it.
  size_t host_slot = 0;

 private:
  enum class State { kHandshake, kOpen, kMoving, kLinger, kClosed };

  void OnTurnEnd() override;
  bool OfferWrite(reactor::SocketWrite& write) override;
  void OnWork() override;
  std::unique_ptr<Http2Stream> Accept(int32_t stream_id) override;
  bool MoveTo(reactor::Reactor& target) override;
  void OnReadable() override;
  void OnWritable() override;
  void OnTick() override;
  size_t held_bytes() const override;
  size_t Evict() override;

  void Handshake();
  void Open();
  void AwaitInput();
  void Read();
  void OnReceived(size_t bytes);
  void OnInputTaken(bool sound);
  // No request is waited for any more.
  bool MayStay() const;
  bool OnIoTrouble(IoOutcome outcome);
  void Transmit();
  void Deliver();
  void SendDrainNotice();
  void SendDrainGoaway();
  // False: it had to be closed, because nothing of what was sent arrives.
  bool LookAtPath(Instant now);
  void ArmTick();
  void Leave();
  void Linger(const Status& how);
  void Close(const Status& why);
  // The status of calls that end because `what` happened to the connection.
  Status Lost(std::string_view what) const;

  const Http2Environment& environment() const { return *environment_; }
  bool serves() const { return environment().table != nullptr; }
  reactor::Reactor& reactor() const { return environment().reactor; }

  Host* host_;
  const Http2Environment* environment_;            // the host's
  std::shared_ptr<ConnectionSeat> seat_;           // null before TakeSeat and while it travels
  const reactor::Reactor* destination_ = nullptr;  // while moving
  PeerInfo peer_;
  int fd_;
  const std::unique_ptr<Transport> transport_;
  std::optional<Http2Session> session_;  // from Open on
  ByteChain output_;
  ConnectionTimeouts timeouts_;
  PathWatch path_;
  std::optional<Instant> look_at_;  // at the path; none: nothing is under way
  State state_ = State::kHandshake;
  bool draining_ = false;  // asked to
  bool drained_ = false;   // the second GOAWAY is out
  bool write_shut_ = false;
  bool filled_ahead_ = false;  // by OfferWrite, and the session has had no work since
  bool reading_ = false;  // bytes are in the buffer that the session has not had
};

}  // namespace belfry::rpc
