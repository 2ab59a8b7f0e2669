// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/sessions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/session/outgoing_moves.h"
#include "broker/core/session/standbys.h"
#include "common/check.h"
#include "common/duration.h"

namespace belfry::core {

Sessions::Sessions(BrokerContext& context, Router& router, Ingress& ingress,
                   ReplayLanes& replay_lanes, const LaneBounds& lane_bounds,
                   std::function<void(const SessionDirectory::Place&)> end_elsewhere)
    : context_(context),
      host_{context, router, ingress, replay_lanes, lane_bounds},
      end_elsewhere_(std::move(end_elsewhere)),
      outgoing_moves_(std::make_unique<OutgoingMoves>(host_)),
      standbys_(std::make_unique<Standbys>(host_)) {
  router.OnCutCrossed([this](Cut stamp, Cut earlier) {
    outgoing_moves_->OnCutCrossed(stamp, earlier);
    standbys_->OnCutCrossed(stamp, earlier);
  });
}

Sessions::~Sessions() {
  standbys_->Close();
  parked_places_.clear();
  parked_.clear();  // each session unregisters itself
  BELFRY_CHECK(host_.sessions.empty());
}

std::unique_ptr<Session> Sessions::Open(SessionSink& sink, SessionOptions options,
                                        ErrorCode* refused) {
  if (context_.memory_level >= MemoryLevel::kRefuseSubscribers) {
    *refused = ErrorCode::kNodeMemory;
    context_.counters.subscribers_refused.Add();
    return nullptr;
  }
  const SessionDirectory::Admission admission = context_.node.sessions.Enter(
      context_.self,
      {options.principal, options.client_id, options.incarnation, options.resume_token});
  if (admission.session == 0) {
    *refused = ErrorCode::kStaleIncarnation;
    return nullptr;
  }
  if (admission.superseded && !Mutated(Mutant::kTakeoverKeepsOld)) {
    EndSuperseded(*admission.superseded);
  }
  std::unique_ptr<Session> session =
      options.observes ? nullptr : standbys_->Claim(sink, options, admission.session);
  if (session == nullptr) {
    session = std::make_unique<Session>(host_, sink, std::move(options), admission.session);
  }
  session->Enter();
  return session;
}

std::unique_ptr<Session> Sessions::OpenInternal(SessionSink& sink, SessionOptions options) {
  options.knows_hidden = options.internal = true;
  if (std::unique_ptr<Session> standby = standbys_->Claim(sink, options, 0)) return standby;
  return std::make_unique<Session>(host_, sink, std::move(options));
}

void Sessions::EndSuperseded(const SessionDirectory::Place& older) {
  if (older.reactor == context_.self) {
    End(older.session, ErrorCode::kTakenOver);
  } else {
    end_elsewhere_(older);
  }
}

Session* Sessions::Find(SessionId id) const {
  const auto found = host_.by_id.find(id);
  return found == host_.by_id.end() ? nullptr : found->second;
}

const Session* Sessions::Next(SessionId after) const {
  const auto next = host_.by_id.upper_bound(after);
  return next == host_.by_id.end() ? nullptr : next->second;
}

void Sessions::Park(std::unique_ptr<Session> session) {
  const bool may_return = !session->retired() && !session->options().resume_token.empty() &&
                          context_.limits.grace.count() > 0 && context_.limits.parked_max > 0 &&
                          leaving_ == ErrorCode::kNone;
  if (!may_return) return;  // destroys the session
  if (parked_.size() >= context_.limits.parked_max) GiveUpFirstParked();
  const SessionId id = session->id();
  session->Park(context_.now());
  parked_places_[id] = parked_.insert(parked_.end(), std::move(session));
}

std::unique_ptr<Session> Sessions::Unpark(SessionId id) {
  const auto found = parked_places_.find(id);
  BELFRY_CHECK(found != parked_places_.end());
  std::unique_ptr<Session> session = std::move(*found->second);
  parked_.erase(found->second);
  parked_places_.erase(found);
  return session;
}

void Sessions::GiveUpFirstParked() {
  context_.counters.sessions_given_up.Add();
  EndFirstParked();
}

void Sessions::EndFirstParked() { Unpark(parked_.front()->id()); }

void Sessions::EndOverdue(Instant now) {
  if (Mutated(Mutant::kGraceNeverEnds)) return;
  while (!parked_.empty() && now - parked_.front()->parked_at() > context_.limits.grace)
    EndFirstParked();
}

std::unique_ptr<Session> Sessions::Claim(SessionId id, uint64_t received_through) {
  Session* const session = Find(id);
  if (session == nullptr) return nullptr;
  if (!session->CanResume(received_through)) {
    End(id, ErrorCode::kTakenOver);
    return nullptr;
  }
  context_.counters.sessions_resumed.Add();
  if (session->parked()) return Unpark(id);
  std::unique_ptr<Session> claimed = session->sink().Yield();
  BELFRY_CHECK(claimed.get() == session);
  claimed->Detach();
  return claimed;
}

bool Sessions::End(SessionId id, ErrorCode reason) {
  Session* const session = Find(id);
  if (session == nullptr) return false;
  if (session->parked()) {
    session->NoteLeaving(reason);
    Unpark(id);
  } else {
    session->End(reason);
  }
  return true;
}

// ---- the turn

bool Sessions::Flush() {
  host_.flushing.swap(host_.touched);
  const Instant now = context_.now();
  const size_t unwritten_max = context_.pools.unwritten_deliveries;
  for (auto next = host_.flushing.begin(); next != host_.flushing.end(); ++next) {
    if (host_.unwritten_bytes > unwritten_max) {
      host_.unwritten_bytes = 0;
      if (host_.write_out && !host_.write_out()) {
        host_.touched.insert(host_.touched.begin(), next, host_.flushing.end());
        host_.flushing.clear();
        return false;
      }
    }
    Session* const session = *next;
    if (session == nullptr) continue;
    session->FlushTouched(now);
    // A queue overflow has ended the session while it was parked.
    if (session->retired() && session->parked()) Unpark(session->id());
  }
  host_.flushing.clear();
  host_.unwritten_bytes = 0;
  return true;
}

void Sessions::Tick() {
  const Instant now = context_.now();
  for (Session* session : host_.sessions) {
    const ErrorCode reason = session->Tick(now);
    if (reason != ErrorCode::kNone) closing_.emplace_back(session, reason);
  }
  for (const auto& [session, reason] : closing_) {
    session->NoteLeaving(reason);
    session->sink().Close(reason);
  }
  closing_.clear();
  EndOverdue(now);
  context_.node.memory.TellQueued(context_.self, QueuedBytes());
}

void Sessions::GoAway(ErrorCode reason, Duration window) {
  // A few sessions that move need not take the whole window.
  constexpr Duration kMovesApartMax = std::chrono::milliseconds(1);
  leaving_ = reason;
  window_ = window;
  for (size_t i = 0; i < host_.sessions.size(); ++i) {
    // Stagger the sessions, so that they do not all arrive at other nodes at once.
    const auto place = static_cast<int64_t>(i);
    const Duration slot = window * place / static_cast<int64_t>(host_.sessions.size());
    Session& session = *host_.sessions[i];
    // The readers of consumer groups leave with their shards.
    if (!session.attended() || session.retired() || session.options().internal) continue;
    SendAway(session, slot, std::min(slot, kMovesApartMax * place));
  }
  if (context_.node.moves.has_targets) outgoing_moves_->Begin();
}

void Sessions::AskToLeave(Session& session) { SendAway(session, Duration(0), Duration(0)); }

void Sessions::SendAway(Session& session, Duration delay, Duration move_delay) {
  constexpr Duration kMoveMax = std::chrono::seconds(3);
  const SessionMoves& moves = context_.node.moves;
  const bool would_move = moves.has_peers && window_.count() > 0 &&
                          !session.options().resume_token.empty() &&
                          !session.options().observes;  // Its standby would count as a subscriber.
  if (!would_move || !moves.has_targets) {
    if (would_move) outgoing_moves_->ReportNoTarget(session);
    return session.sink().SendGoAway(leaving_, static_cast<uint32_t>(ToMilliseconds(delay)));
  }
  const Instant now = context_.now();
  // The node stops after two windows, and a client whose move has failed still needs time to leave.
  const Duration latest = std::min(move_delay + kMoveMax, window_ * 3 / 2);
  outgoing_moves_->Add(session,
                       {.reason = leaving_, .due = now + move_delay, .latest = now + latest});
}

void Sessions::Stay() {
  leaving_ = ErrorCode::kNone;
  outgoing_moves_->CancelQueued();
}

void Sessions::EndAll(ErrorCode reason) {
  while (!parked_.empty()) EndFirstParked();
  standbys_->Close();
  for (Session* session : host_.sessions) session->End(reason);
  outgoing_moves_->Close();
}

void Sessions::set_lane_bounds(const LaneBounds& bounds) {
  host_.lane_bounds = bounds;
  for (Session* session : host_.sessions) session->set_lane_bounds(bounds);
}

void Sessions::OnUnknownLoss(const PeerLoss& loss) {
  for (Session* session : host_.sessions) session->OnUnknownLoss(loss);
}

}  // namespace belfry::core
