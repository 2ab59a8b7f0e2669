// SPDX-License-Identifier: Apache-2.0
//
// The sessions of one reactor that move to other nodes. Sessions move in waves, one wave at a time,
// and the sessions of a wave share a cut. cluster::MoveSender drives each wave through its steps.
//
// Threads: Confined to its reactor. Ownership: by Sessions; each MoveOut belongs to its session.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/core/routing/subscription.h"
#include "broker/core/session/move_out.h"
#include "broker/core/session/session_host.h"
#include "broker/core/session/session_image.h"

namespace belfry::core {

class OutgoingMoves {
 public:
  // The maximum size of a session's filters, plus 32 bytes for each. A larger session gets a gap.
  static constexpr size_t kImageBytesMax = 8 << 20;

  explicit OutgoingMoves(SessionHost& host) : host_(host) {}
  OutgoingMoves(const OutgoingMoves&) = delete;
  OutgoingMoves& operator=(const OutgoingMoves&) = delete;

  // Queues the session, unless it is already moving. Its sink eventually gets SendAwayTo or
  // SendGoAway. Call Begin after the last Add.
  void Add(Session& session, MovePlan plan);
  void Begin();
  // Cancels the client moves that are still queued. Call when the node is back in service.
  void CancelQueued();
  // Counts a session that leaves without a move.
  void ReportNoTarget(const Session& session);
  // Whether the move with this key has yet to reach its target.
  bool IsUnderWay(const std::string& key) const {
    return moves_.contains(key) || counted_.contains(key);
  }
  // Tells the target of a completed (kWhole) move to discard its standby.
  void Revoke(const std::string& key, std::string target);

  // ---- the steps of a wave

  // Takes the sessions that are due, and spreads them over `targets`.
  std::vector<SessionImage> Prepare(Cut cut, std::span<const MoveTarget> targets);
  void Fail(const std::string& key, MoveResult why);
  void FailWave(MoveResult why);
  // Before the cut, the wave can be tried again without a loss.
  void RetryWave(MoveResult why);
  // Cuts off the wave's sessions, and returns whether there are any. Retries the wave instead if
  // the node has already stamped messages with `cut`.
  bool CutWave(Cut cut);
  void DrainWave();
  // Call when the move's target counts the session's subscribers.
  void StopCounting(const std::string& key);

  // Fails the moves whose cut was crossed: in one topic, a record before the cut (`stamp`) has
  // followed a record after it (`earlier`).
  void OnCutCrossed(Cut stamp, Cut earlier);
  void Tick();
  // Call before the node stops.
  void Close();

 private:
  friend class MoveOut;

  void Enter(MoveOut& move);
  void Leave(const MoveOut& move);
  void KeepCounting(const std::string& key, const SubscriptionSet& subscriptions);
  void Report(EndedMove move);
  template <class Visit>
  void ForEachInWave(MoveOut::Stage stage, const Visit& visit);

  SessionHost& host_;
  // By MoveId::key.
  std::map<std::string, MoveOut*> moves_;
  std::vector<std::string> wave_;
  // The filters of sessions that have left. They count as subscribers until the target counts them,
  // so that no request fails for lack of a subscriber.
  std::map<std::string, std::vector<Filter>> counted_;
  size_t next_target_ = 0;
};

}  // namespace belfry::core
