// SPDX-License-Identifier: Apache-2.0
//
// The source node's side of one session's move (ADR 0042).
//
//     queued ─▶ preparing ─▶ cut ─▶ draining ─▶ sent away ─▶ the session ends
//        ▲──────────┘
//
// While the move is preparing, the target builds a standby from the session's image. From the cut
// on, the session's lanes accept only the messages before the cut. Draining begins when all of
// these are in the lanes, and the client gets its GoAway when the lanes are empty. A move that
// fails sends GoAway at once; the client's next session then begins with a gap.
//
// Threads: Confined to the session's reactor. Ownership: by its session.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/session/session_image.h"
#include "common/clock.h"
#include "common/error_code.h"

namespace belfry::core {

class OutgoingMoves;
class Session;

struct MovePlan {
  ErrorCode reason = ErrorCode::kShuttingDown;
  // When the move may begin, and when it fails unless the session has been sent away.
  Instant due{};
  Instant latest{};
  // The target's node id. If empty, any node that accepts clients.
  std::string target{};
};

class MoveOut {
 public:
  enum class Stage : uint8_t { kQueued, kPreparing, kCut, kDraining, kSentAway };

  MoveOut(Session& session, OutgoingMoves& moves, MovePlan plan);
  ~MoveOut();
  MoveOut(const MoveOut&) = delete;
  MoveOut& operator=(const MoveOut&) = delete;

  const Session& session() const { return session_; }
  Stage stage() const { return stage_; }
  const MoveId& id() const { return id_; }
  const MovePlan& plan() const { return plan_; }
  bool IsDue(Instant by) const;

  // ---- for OutgoingMoves

  SessionImage Prepare(Cut cut, MoveTarget target);
  // Returns a preparing move to the queue. Fails with `why` after too many attempts.
  void Retry(MoveResult why);
  void CutOff();
  void Drain();
  // Takes effect with the next flush, so it may be called within a fan-out.
  void Fail(MoveResult why);
  // Ends a move that is queued, and destroys this object.
  void Cancel();
  void Tick(Instant now);

  // ---- for the session

  // Whether a new subscription has to wait, because the standby would lack it.
  bool DefersSubscriptions() const;
  void Defer(uint32_t id, std::function<void()> subscribe);
  void OnUnsubscribe(uint32_t id) { deferred_.erase(id); }
  void OnSubscriptionEnded(uint32_t id);
  void set_cargo(std::string cargo) { cargo_ = std::move(cargo); }
  // May destroy this object.
  void OnFlushed(Instant now);
  // Call before the session removes its subscriptions.
  void OnSessionEnds();

 private:
  bool IsDrained() const;
  void GiveUp(Instant now);
  void Report(MoveResult result);
  void SubscribeDeferred();
  // Keeps the session on this node, and destroys this object.
  void Stay();

  Session& session_;
  OutgoingMoves& moves_;
  const MovePlan plan_;
  MoveId id_;
  MoveTarget target_;
  Stage stage_ = Stage::kQueued;
  int attempts_ = 0;
  std::optional<MoveResult> failure_;
  // The deadline of the current stage.
  Instant until_;
  uint64_t frames_ = 0;
  std::map<uint32_t, std::function<void()>> deferred_;
  std::vector<uint32_t> unsubscribed_;
  std::string cargo_;
};

}  // namespace belfry::core
