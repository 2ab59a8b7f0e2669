// SPDX-License-Identifier: Apache-2.0
//
// Manages the sessions of one reactor: opens, parks, resumes and ends them, flushes their output,
// and sheds their memory when the node runs out.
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
  // `end_elsewhere` ends a session on another reactor when a newer incarnation of its client
  // connects here.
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

  // Flushes the sessions touched in this turn. Returns false if some must wait for the next turn.
  bool Flush();
  // Call about once a second.
  void Tick();
  void OnUnknownLoss(const PeerLoss& loss);
  // Frees this reactor's share of the node's excess memory.
  void ShedMemory();

 private:
  // Moves the session to another node after `move_delay`, or else asks it to leave after `delay`.
  void SendAway(Session& session, Duration delay, Duration move_delay);
  void EndSuperseded(const SessionDirectory::Place& older);
  std::unique_ptr<Session> Unpark(SessionId id);
  void EndFirstParked();
  // Ends the longest-parked session before its grace period is over.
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
  // In the order of parking, which is also the order in which the grace periods end.
  std::list<std::unique_ptr<Session>> parked_;
  absl::flat_hash_map<SessionId, std::list<std::unique_ptr<Session>>::iterator> parked_places_;
  // The charged bytes and MemoryBudget::observations() at the last ShedMemory.
  size_t shed_charged_ = 0;
  uint64_t shed_observation_ = 0;
  // Reused to avoid allocations.
  std::vector<std::pair<Session*, ErrorCode>> closing_;
};

}  // namespace belfry::core
