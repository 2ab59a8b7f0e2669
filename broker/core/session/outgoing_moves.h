// SPDX-License-Identifier: Apache-2.0
//
// The sessions of one reactor that move to other nodes. They go in waves, one wave at a time, and
// the sessions of a wave share a cut. cluster::MoveSender leads each wave through its steps.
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
  // The filters of a session may take so much, with 32 bytes for each. A larger one gets a gap.
  static constexpr size_t kImageBytesMax = 8 << 20;

  explicit OutgoingMoves(SessionHost& host) : host_(host) {}
  OutgoingMoves(const OutgoingMoves&) = delete;
  OutgoingMoves& operator=(const OutgoingMoves&) = delete;

  // Queues the session, unless it is moving already. Its sink gets SendAwayTo or SendGoAway in the
  // end. Call Begin after the last.
  void Add(Session& session, MovePlan plan);
  void Begin();
  // The node is back in service, so clients that are only queued stay.
  void CancelQueued();
  // Counts a session that leaves without a move.
  void ReportNoTarget(const Session& session);
  // Whether the move with this key has yet to reach its target.
  bool IsUnderWay(const std::string& key) const {
    return moves_.contains(key) || counted_.contains(key);
  }
  // Tells the target of a move that has ended whole to discard its standby.
  void Revoke(const std::string& key, std::string target);

  // ---- the steps of a wave

  // Takes the sessions that are due, and spreads them over `targets`.
  std::vector<SessionImage> Prepare(Cut cut, std::span<const MoveTarget> targets);
  void Fail(const std::string& key, MoveResult why);
  void FailWave(MoveResult why);
  // Before the cut, the wave can be tried again without a loss.
  void RetryWave(MoveResult why);
  // Returns false, and retries the wave, if the node's cut number has reached `cut` already.
  bool CutWave(Cut cut);
  void DrainWave();
  // The target of that move counts its subscribers now.
  void StopCounting(const std::string& key);

  // A record before this cut has followed one behind it, in one topic.
  void OnCutCrossed(Cut stamp, Cut earlier);
  void Tick();
  // Before the node stops.
  void Close();

 private:
  friend class MoveOut;

  void Enter(MoveOut& move);
  void Leave(const MoveOut& move);
  void KeepCounting(const std::string& key, const SubscriptionSet& subscriptions);
  void Report(EndedMove move);
  template <class Visit>
  void ForEachOfWave(MoveOut::Stage stage, const Visit& visit);

  SessionHost& host_;
  // By MoveId::key.
  std::map<std::string, MoveOut*> moves_;
  std::vector<std::string> wave_;
  // The filters of sessions that have left. They count as subscribers until the next node's do, so
  // that no request finds nobody there.
  std::map<std::string, std::vector<Filter>> counted_;
  size_t next_target_ = 0;
};

}  // namespace belfry::core
