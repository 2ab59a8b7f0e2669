// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/outgoing_moves.h"

#include <chrono>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/session.h"

namespace belfry::core {
namespace {

using Stage = MoveOut::Stage;

// A wave takes the sessions that would be due before the next one.
constexpr Duration kWaveEvery = std::chrono::milliseconds(50);

size_t ImageBytesOf(const Session& session) {
  constexpr size_t kSubscriptionBytes = 32;
  size_t bytes = 0;
  for (const auto& subscription : session.subscriptions_by_id()) {
    bytes += kSubscriptionBytes + subscription->filter().text.size();
    if (bytes > OutgoingMoves::kImageBytesMax) break;
  }
  return bytes;
}

template <class Call>
void PostToMover(Node& node, Call call) {
  node.control(0, [&moves = node.moves, call = std::move(call)](Broker&) mutable {
    if (moves.mover != nullptr) call(*moves.mover);
  });
}

}  // namespace

void OutgoingMoves::Add(Session& session, MovePlan plan) {
  if (session.move_out_ == nullptr) {
    session.move_out_ = std::make_unique<MoveOut>(session, *this, std::move(plan));
  } else if (session.move_out_->stage() == Stage::kSentAway) {
    session.sink().SendGoAway(plan.reason, 0);
  }
}

void OutgoingMoves::Begin() {
  PostToMover(host_.context.node, [](SessionMover& mover) { mover.OnMovesDue(); });
}

void OutgoingMoves::CancelQueued() {
  for (auto next = moves_.begin(); next != moves_.end();) {
    MoveOut& move = *(next++)->second;
    if (move.stage() == Stage::kQueued && !move.id().internal) move.Cancel();
  }
}

void OutgoingMoves::Revoke(const std::string& key, std::string target) {
  Report({.id = {.key = key, .internal = true}, .target = std::move(target)});
}

void OutgoingMoves::ReportNoTarget(const Session& session) {
  Report({.id = {.key = session.options().resume_token}, .result = MoveResult::kNoTarget});
}

void OutgoingMoves::Enter(MoveOut& move) {
  moves_[move.id().key] = &move;
  ++host_.context.node.moves.outgoing;
}

void OutgoingMoves::Leave(const MoveOut& move) {
  moves_.erase(move.id().key);
  --host_.context.node.moves.outgoing;
}

void OutgoingMoves::Report(EndedMove move) {
  // The mover decrements the counter again.
  ++host_.context.node.moves.outgoing;
  PostToMover(host_.context.node, [move = std::move(move)](SessionMover& mover) mutable {
    mover.OnMoveEnded(std::move(move));
  });
}

// ---- waves

template <class Visit>
void OutgoingMoves::ForEachInWave(Stage stage, const Visit& visit) {
  for (const std::string& key : wave_) {
    const auto found = moves_.find(key);
    if (found != moves_.end() && found->second->stage() == stage) visit(*found->second);
  }
}

std::vector<SessionImage> OutgoingMoves::Prepare(Cut cut, std::span<const MoveTarget> targets) {
  wave_.clear();
  std::vector<SessionImage> images;
  const Instant due_by = host_.context.now() + kWaveEvery;
  size_t bytes = 0;
  for (const auto& [key, move] : moves_) {
    if (!move->IsDue(due_by)) continue;
    MoveTarget target{.node_id = move->plan().target};
    if (target.node_id.empty() && !targets.empty())
      target = targets[next_target_++ % targets.size()];
    const size_t size = ImageBytesOf(move->session());
    if (target.node_id.empty() || size > kImageBytesMax) {
      move->Fail(target.node_id.empty() ? MoveResult::kNoTarget : MoveResult::kLimit);
      continue;
    }
    images.push_back(move->Prepare(cut, std::move(target)));
    wave_.push_back(key);
    bytes += size;
    if (bytes > kImageBytesMax) break;
  }
  return images;
}

void OutgoingMoves::Fail(const std::string& key, MoveResult why) {
  if (const auto found = moves_.find(key); found != moves_.end()) found->second->Fail(why);
}

void OutgoingMoves::FailWave(MoveResult why) {
  for (const Stage stage : {Stage::kPreparing, Stage::kCut}) {
    ForEachInWave(stage, [why](MoveOut& move) { move.Fail(why); });
  }
}

void OutgoingMoves::RetryWave(MoveResult why) {
  ForEachInWave(Stage::kPreparing, [why](MoveOut& move) { move.Retry(why); });
}

bool OutgoingMoves::CutWave(Cut cut) {
  // The lanes may already have accepted a message after the cut, which the standby also has.
  if (host_.context.node.cut.Get() >= cut && !Mutated(Mutant::kCutBehindTheNumber)) {
    RetryWave(MoveResult::kNodeUnreachable);
    return false;
  }
  bool has_any = false;
  ForEachInWave(Stage::kPreparing, [&has_any](MoveOut& move) {
    move.CutOff();
    has_any = true;
  });
  return has_any;
}

void OutgoingMoves::DrainWave() {
  ForEachInWave(Stage::kCut, [](MoveOut& move) { move.Drain(); });
}

void OutgoingMoves::OnCutCrossed(Cut stamp, Cut earlier) {
  ForEachInWave(Stage::kCut, [&](MoveOut& move) {
    if (stamp < move.id().cut && move.id().cut <= earlier) move.Fail(MoveResult::kLoss);
  });
}

void OutgoingMoves::Tick() {
  const Instant now = host_.context.now();
  for (const auto& [key, move] : moves_) move->Tick(now);
}

// ---- subscribers that have left

void OutgoingMoves::KeepCounting(const std::string& key, const SubscriptionSet& subscriptions) {
  if (Mutated(Mutant::kMovedSubscriberUncounted)) return;
  std::vector<Filter>& filters = counted_[key];
  for (const auto& subscription : subscriptions) {
    host_.router.ChangeSubscribers(filters.emplace_back(subscription->filter()), +1);
  }
}

void OutgoingMoves::StopCounting(const std::string& key) {
  const auto counted = counted_.extract(key);
  if (counted.empty()) return;
  for (const Filter& filter : counted.mapped()) host_.router.ChangeSubscribers(filter, -1);
}

void OutgoingMoves::Close() {
  while (!counted_.empty()) StopCounting(std::string(counted_.begin()->first));
}

}  // namespace belfry::core
