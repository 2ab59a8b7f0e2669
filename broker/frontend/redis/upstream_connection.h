// SPDX-License-Identifier: Apache-2.0
//
// The socket of a connection to the upstream.
//
//     pause → look-up → dialling → TLS → greeting → open → closed
//       ↑______________________________________|
//               it may just restart
//
// Lifecycle and errors: see upstream.h. Ownership: reactor, buffer and server outlive it; the
// descriptor is its own. Threads: Confined to its reactor.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/frontend/redis/upstream.h"
#include "broker/frontend/redis/upstream_greeting.h"
#include "broker/frontend/redis/upstream_server.h"
#include "common/clock.h"
#include "net/reactor/dialer.h"
#include "net/reactor/reactor.h"
#include "net/reactor/shared_lookup.h"
#include "net/reactor/timer.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/connection_seat.h"
#include "net/rpc/transport.h"

namespace belfry::frontend::redis {

class UpstreamConnection final : public Upstream,
                                 private rpc::ConnectionSeat::Occupant,
                                 private reactor::TurnEnd {
 public:
  // It begins after `pause`. `read_buffer` and `lookup` are shared with others of the reactor.
  UpstreamConnection(reactor::Reactor& reactor, std::span<char> read_buffer, UpstreamServer& server,
                     reactor::SharedLookup& lookup, const UpstreamState& state, Duration pause,
                     User& user);
  ~UpstreamConnection() override;

  rpc::ByteChain& output() override { return output_; }
  void Send() override;
  void EndOutput() override;
  void SetReading(bool reading) override;
  bool open() const override { return stage_ == Stage::kOpen; }
  std::string_view run_id() const override { return run_id_; }
  void MoveTo(std::string_view run_id) override;

 private:
  enum class Stage : uint8_t { kDialling, kTls, kGreeting, kOpen, kClosed };

  void OnReadable() override;
  void OnWritable() override;
  void OnTick() override {}
  void OnTurnEnd() override { Transmit(); }

  // Its user may have it wait with replies; the greeting is none.
  bool reads() const { return reading_ || stage_ != Stage::kOpen; }
  void LookUp();
  void Dial(const reactor::NameLookup::Addresses& addresses);
  void OnDialled(const StatusOr<reactor::Dialer::Connected>& outcome);
  void Handshake();
  // False: the connection is over, and so may this object be.
  bool Greet(std::string_view answer);
  void Read();
  void Transmit();
  // The same.
  bool Goes(rpc::IoOutcome outcome);
  // Without a word.
  void Close();
  // Calls the user, which may destroy this.
  void Lose(UpstreamLoss::Kind kind, std::string_view why);

  reactor::Reactor& reactor_;
  const std::span<char> read_buffer_;
  UpstreamServer& server_;
  User& user_;
  const UpstreamState state_;
  // Of this attempt.
  std::optional<UpstreamGreeting> greeting_;
  rpc::ByteChain output_;
  // Once it is open.
  std::string run_id_;
  Stage stage_ = Stage::kDialling;
  bool reading_ = true;
  bool output_ended_ = false;
  // Why the last attempt failed, and that there is no time for another one.
  std::string failure_;
  bool is_late_ = false;
  reactor::Timer pause_;
  reactor::Timer patience_;
  reactor::SharedLookup& lookup_;
  reactor::SharedLookup::Ticket asked_;
  std::optional<reactor::Dialer> dialer_;
  int fd_ = -1;
  std::unique_ptr<rpc::Transport> transport_;
  std::shared_ptr<rpc::ConnectionSeat> seat_;
};

}  // namespace belfry::frontend::redis
