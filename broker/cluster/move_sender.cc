// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/move_sender.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "broker/cluster/reactor_round.h"
#include "broker/cluster/wire/move_messages.h"
#include "broker/core/node/mutant.h"
#include "broker/core/session/outgoing_moves.h"
#include "broker/core/session/standbys.h"

namespace belfry::cluster {
namespace {

using core::MoveResult;
using core::Mutant;
using core::Mutated;
using Step = peer::v1::LookMove;

// Gathers one question for each node, or several if it would be too large for a frame.
class QuestionsByNode {
 public:
  explicit QuestionsByNode(Step::Step step) : step_(step) {}

  peer::v1::LookMove& For(const std::string& node_id, size_t bytes) {
    constexpr size_t kBytesMax = kPeerFrameBytesMax / 4;
    const auto [open, is_new] = open_.try_emplace(node_id);
    if (is_new || open->second.bytes > kBytesMax) {
      open->second = {questions_.size()};
      questions_.emplace_back(node_id, Step()).second.set_step(step_);
    }
    open->second.bytes += bytes;
    return questions_[open->second.index].second;
  }
  std::vector<std::pair<std::string, peer::v1::LookMove>> Take() { return std::move(questions_); }

 private:
  struct Open {
    size_t index = 0;
    size_t bytes = 0;
  };

  const Step::Step step_;
  std::map<std::string, Open> open_;
  std::vector<std::pair<std::string, peer::v1::LookMove>> questions_;
};

peer::v1::LookQuestion LookOf(peer::v1::LookMove move) {
  peer::v1::LookQuestion question;
  *question.mutable_move() = std::move(move);
  return question;
}

bool TakesClients(const Member& member) {
  return member.connected() && !member.left && member.service.clients() &&
         !member.client_address.empty();
}

}  // namespace

MoveSender::MoveSender(Mesh& mesh, const Clock& clock)
    : mesh_(mesh), node_(mesh.node()), clock_(clock) {
  node_.moves.mover = this;
}

MoveSender::~MoveSender() { node_.moves.mover = nullptr; }

void MoveSender::Tick() {
  core::SessionMoves& moves = node_.moves;
  const auto& members = mesh_.membership().members();
  moves.has_peers = std::ranges::any_of(members, [](auto& one) { return one.second.connected(); });
  moves.has_targets =
      std::ranges::any_of(members, [](auto& one) { return TakesClients(one.second); });
  if (moves.outgoing + moves.standbys + moves.arriving == 0) return;
  TellReactors(node_, [](core::Broker& broker) {
    broker.outgoing_moves().Tick();
    broker.standbys().Tick();
  });
  if (moves.outgoing != 0 && !wave_) BeginWave();
}

void MoveSender::OnMovesDue() {
  is_due_again_ = wave_.has_value();
  if (!wave_) BeginWave();
}

// ---- a wave

std::vector<core::MoveTarget> MoveSender::Targets() const {
  const std::string& region = mesh_.membership().service().region();
  std::vector<core::MoveTarget> near;
  std::vector<core::MoveTarget> far;
  for (const auto& [node_id, member] : mesh_.membership().members()) {
    if (!TakesClients(member)) continue;
    (IsFar(region, member.service.region()) ? far : near)
        .push_back({node_id, member.client_address});
  }
  return near.empty() ? far : near;
}

void MoveSender::BeginWave() {
  using Images = std::vector<core::SessionImage>;
  wave_ = Wave{.cut = node_.cut.Get() + 1};
  AskReactors<Images>(
      node_,
      [cut = wave_->cut, targets = Targets()](core::Broker& broker, const auto& answer) {
        answer(broker.outgoing_moves().Prepare(cut, targets));
      },
      [this](const std::vector<Images>& images) { Prepare(images); });
}

void MoveSender::Prepare(const std::vector<std::vector<core::SessionImage>>& images) {
  if (std::ranges::all_of(images, [](const auto& some) { return some.empty(); })) {
    return EndWave(nullptr);
  }
  if (clock_.Now() < fails_until_) {
    return EndWave([](auto& moves) { moves.FailWave(MoveResult::kNodeUnreachable); });
  }
  const std::optional<Mesh::Roster> roster = mesh_.roster();
  if (!roster) return Abort(Answers::kSomeRefuse);
  for (const Member* const peer : roster->peers) wave_->peers.push_back(peer->node_id);
  // Release failed moves first: the end of a session's previous attempt must not overtake this
  // attempt, which can have the same cut number.
  Release();
  wave_->roster = roster->digest;
  wave_->receivers = {mesh_.membership().options().node_id};
  QuestionsByNode questions(Step::STEP_PREPARE);
  for (const std::vector<core::SessionImage>& some : images) {
    for (const core::SessionImage& image : some) {
      if (std::ranges::count(wave_->peers, image.target) == 0) return Abort(Answers::kSomeRefuse);
      peer::v1::SessionImage encoded = ToProto(image);
      const size_t bytes = encoded.ByteSizeLong();
      *questions.For(image.target, bytes).add_images() = std::move(encoded);
    }
  }
  Questions all = questions.Take();
  for (const auto& [node_id, question] : all) wave_->receivers.push_back(node_id);
  Ask(std::move(all),
      [this](Answers answers) { answers == Answers::kAllAgree ? Check() : Abort(answers); });
}

// Each answer raises this node's cut number to the peer's. If the number is then still below the
// wave's cut, every record after the cut will be routed to the standbys.
void MoveSender::Check() {
  peer::v1::LookMove question;
  question.set_step(Step::STEP_CHECK);
  question.set_roster(wave_->roster);
  Ask(ForAllPeers(question),
      [this](Answers answers) { answers == Answers::kAllAgree ? CutSessions() : Abort(answers); });
}

void MoveSender::CutSessions() {
  AskReactors<bool>(
      node_,
      [cut = wave_->cut](core::Broker& broker, const auto& answer) {
        answer(broker.outgoing_moves().CutWave(cut));
      },
      [this](const std::vector<bool>& has_any) {
        std::ranges::count(has_any, true) == 0 ? EndWave(nullptr) : Cut();
      });
}

void MoveSender::Cut() {
  node_.cut.RaiseTo(wave_->cut);
  const auto missing = std::make_shared<int>(2);
  const auto is_whole = std::make_shared<bool>(true);
  const auto on_part = [this, missing, is_whole](bool ok) {
    *is_whole = *is_whole && ok;
    if (--*missing != 0) return;
    if (*is_whole) return Drain();
    EndWave([](auto& moves) { moves.FailWave(MoveResult::kNodeUnreachable); });
  };
  peer::v1::LookMove question;
  question.set_step(Step::STEP_CUT);
  question.mutable_receivers()->Assign(wave_->receivers.begin(), wave_->receivers.end());
  if (Mutated(Mutant::kCutSkipsPeers)) on_part(true);
  Ask(ForAllPeers(question), [on_part](Answers answers) {
    if (!Mutated(Mutant::kCutSkipsPeers)) on_part(answers == Answers::kAllAgree);
  });
  mesh_.AwaitReceipt(wave_->receivers, on_part);
}

void MoveSender::Drain() {
  // Records from peers may still be in transit from reactor 0 to the other reactors.
  mesh_.AwaitRouted([this] { EndWave([](auto& moves) { moves.DrainWave(); }); });
}

void MoveSender::Abort(Answers answers) {
  EndWave([answers](core::OutgoingMoves& moves) {
    answers == Answers::kSomeMissing ? moves.FailWave(MoveResult::kNodeUnreachable)
                                     : moves.RetryWave(MoveResult::kNodeUnreachable);
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved into a capture.
void MoveSender::EndWave(std::function<void(core::OutgoingMoves&)> last_step) {
  if (last_step) {
    TellReactors(node_, [last_step = std::move(last_step)](core::Broker& broker) {
      last_step(broker.outgoing_moves());
    });
  }
  wave_.reset();
  if (std::exchange(is_due_again_, false)) BeginWave();
}

MoveSender::Questions MoveSender::ForAllPeers(const peer::v1::LookMove& question) const {
  Questions questions;
  for (const std::string& node_id : wave_->peers) questions.emplace_back(node_id, question);
  return questions;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): both are moved from.
void MoveSender::Ask(Questions questions, std::function<void(Answers)> done) {
  // Longer than the default period over which a stopping node spreads its waves.
  static constexpr Duration kFailsFor = std::chrono::seconds(3);
  struct Round {
    size_t missing;
    std::function<void(Answers)> done;
    Instant began;
    Answers answers = Answers::kAllAgree;
  };
  const auto round =
      std::make_shared<Round>(Round{questions.size(), std::move(done), clock_.Now()});
  for (auto& [node_id, question] : questions) {
    mesh_.Look(node_id, LookOf(std::move(question)),
               [this, round, peer = node_id](const peer::v1::LookAnswer* answer) {
                 if (answer == nullptr && clock_.Now() - round->began >= Looks::kPatience) {
                   round->answers = Answers::kSomeMissing;
                   fails_until_ = clock_.Now() + kFailsFor;
                 } else if (answer == nullptr || answer->refusal_code() != 0) {
                   round->answers = std::max(round->answers, Answers::kSomeRefuse);
                 }
                 if (answer != nullptr && answer->has_service())
                   mesh_.OnService(peer, answer->service());
                 if (answer != nullptr && !answer->refused_moves().empty()) {
                   TellReactors(node_, [keys = answer->refused_moves()](core::Broker& broker) {
                     for (const std::string& key : keys)
                       broker.outgoing_moves().Fail(key, MoveResult::kLimit);
                   });
                 }
                 if (--round->missing == 0) round->done(round->answers);
               });
  }
}

// ---- moves that have ended

void MoveSender::OnMoveEnded(core::EndedMove move) {
  (move.result == MoveResult::kWhole ? ended_ : failed_).push_back(std::move(move));
}

void MoveSender::Release() {
  if (!failed_.empty()) Send(std::exchange(failed_, {}));
  if (ended_.empty() || std::exchange(awaits_arrival_, true)) return;
  const auto send = [this, moves = std::make_shared<decltype(ended_)>(std::exchange(ended_, {}))] {
    awaits_arrival_ = false;
    Send(std::move(*moves));
  };
  if (Mutated(Mutant::kReleaseBeforePublishesArrive)) return send();
  // A client's publishes on its next node must not overtake its publishes on this node.
  mesh_.AwaitRouted([this, send] { mesh_.AskArrival(send); });
}

void MoveSender::Send(std::vector<core::EndedMove> moves) {
  // This node's metrics may be lost when it stops, so a peer counts every move, even one that had
  // no target.
  const auto& members = mesh_.membership().members();
  const auto can_count = [](const Member& member) {
    return member.connected() && !member.left && member.service.looks();
  };
  const auto any = std::ranges::find_if(members, [&](auto& one) { return can_count(one.second); });
  QuestionsByNode questions(Step::STEP_RELEASE);
  for (core::EndedMove& move : moves) {
    auto target = members.find(move.target);
    if (target == members.end() || !can_count(target->second)) {
      if (move.result == MoveResult::kWhole) move.result = MoveResult::kNodeUnreachable;
      target = any;
    }
    const size_t bytes = move.cargo.size() + sizeof(uint64_t) * move.unsubscribed.size();
    *questions.For(target == members.end() ? "" : target->first, bytes).add_ended() = ToProto(move);
  }
  for (auto& [node_id, question] : questions.Take()) {
    peer::v1::LookQuestion look = LookOf(question);
    for (peer::v1::EndedMove& move : *question.mutable_ended()) move.clear_cargo();
    mesh_.Look(node_id, std::move(look), [this, sent = std::move(question)](const auto* answer) {
      OnReleased(sent, answer != nullptr);
    });
  }
}

void MoveSender::OnReleased(const peer::v1::LookMove& question, bool is_answered) {
  std::vector<std::string> keys;
  for (const peer::v1::EndedMove& each : question.ended()) {
    const MoveResult result = FromProto(each).result;
    if (!is_answered) {
      node_.moves.Count(result == MoveResult::kWhole ? MoveResult::kNodeUnreachable : result);
    }
    if (result != MoveResult::kCancelled) keys.push_back(each.id().key());
  }
  TellReactors(
      node_,
      [keys](core::Broker& broker) {
        for (const std::string& key : keys) broker.outgoing_moves().StopCounting(key);
      },
      [this, count = static_cast<size_t>(question.ended_size())] {
        mesh_.SpreadCounts([] {});
        node_.moves.outgoing -= count;
      });
}

}  // namespace belfry::cluster
