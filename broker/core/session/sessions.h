// SPDX-License-Identifier: Apache-2.0
//
// The sessions of one reactor: how they begin, wait for a client that is away, go on and end; whose
// turn it is to send; and what they give up when the node runs out of memory.
//
// Threads: Confined to its reactor. Ownership: attended sessions belong to their streams and are
// gone before it; parked sessions are its own.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "broker/core/message/peer_loss.h"
#include "broker/core/node/broker_context.h"
#include "broker/core/session/session.h"
#include "broker/core/session/session_host.h"
#include "common/clock.h"
#include "common/error_code.h"

namespace belfry::core {

class OutgoingMoves;
class Standbys;

class Sessions {
 public:
  // `end_elsewhere`: a session of another reactor, of which the client has a newer incarnation
  // here.
  Sessions(BrokerContext& context, Router& router, Ingress& ingress, ReplayLanes& replay_lanes,
           const LaneBounds& lane_bounds,
           std::function<void(const SessionDirectory::Place&)> end_elsewhere);
  ~Sessions();
  Sessions(const Sessions&) = delete;
  Sessions& operator=(const Sessions&) = delete;

  SessionHost& host() { return host_; }
  const SessionHost& host() const { return host_; }

  OutgoingMoves& outgoing_moves() { return *outgoing_moves_; }
  Standbys& standbys() { return *standbys_; }

  // See Broker.
  std::unique_ptr<Session> Open(SessionSink& sink, SessionOptions options, ErrorCode* refused);
  std::unique_ptr<Session> OpenInternal(SessionSink& sink, SessionOptions options);
  void Park(std::unique_ptr<Session> session);
  std::unique_ptr<Session> Claim(SessionId id, uint64_t received_through);
  bool End(SessionId id, ErrorCode reason);
  void EndAll(ErrorCode reason);
  void GoAway(ErrorCode reason, Duration window);
  void AskToLeave(Session& session);
  void Stay();
  ErrorCode leaving() const { return leaving_; }
  const Session* Next(SessionId after) const;
  Session* Find(SessionId id) const;
  void set_lane_bounds(const LaneBounds& bounds);

  // Those that were touched in this turn send what they have. False: some wait for the next turn.
  bool Flush();
  // About once a second.
  void Tick();
  void OnUnknownLoss(const PeerLoss& loss);
  // Gives up this reactor's part of what the node has too much.
  void ShedMemory();

 private:
  // Moves the session to another node after `move_delay`, or else asks it to leave after `delay`.
  void SendAway(Session& session, Duration delay, Duration move_delay);
  void EndSuperseded(const SessionDirectory::Place& older);
  std::unique_ptr<Session> Unpark(SessionId id);
  void EndFirstParked();
  // Before its grace is over.
  void GiveUpFirstParked();
  void EndOverdue(Instant now);
  size_t QueuedBytes() const;

  BrokerContext& context_;
  SessionHost host_;
  const std::function<void(const SessionDirectory::Place&)> end_elsewhere_;
  // Set by GoAway.
  ErrorCode leaving_ = ErrorCode::kNone;
  Duration window_{0};
  const std::unique_ptr<OutgoingMoves> outgoing_moves_;
  const std::unique_ptr<Standbys> standbys_;
  // In the order in which they were parked, which is the order in which their graces end.
  std::list<std::unique_ptr<Session>> parked_;
  absl::flat_hash_map<SessionId, std::list<std::unique_ptr<Session>>::iterator> parked_places_;
  // What was charged, and how often the rest had been observed, when memory was shed last.
  size_t shed_charged_ = 0;
  uint64_t shed_observation_ = 0;
  // Kept for its capacity.
  std::vector<std::pair<Session*, ErrorCode>> closing_;
};

}  // namespace belfry::core
