// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/standbys.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "broker/core/node/mutant.h"
#include "broker/core/session/move_in.h"
#include "common/fnv1a.h"

namespace belfry::core {
namespace {

// Longer than the source node waits for all steps of a move.
constexpr Duration kUnreleasedMax = std::chrono::seconds(10);
constexpr Duration kUnclaimedMax = std::chrono::seconds(5);
// A client that has gone to another node counts twice for this long.
constexpr Duration kCountedFor = std::chrono::seconds(1);
// The source node waits up to twice half a second for its peers before it releases a standby.
constexpr Duration kClientWaitMax = std::chrono::milliseconds(1500);

}  // namespace

DestinationId Standbys::ReactorOf(const Node& node, std::string_view key, bool internal) {
  const DestinationId reactors = node.interest.reactors();
  return static_cast<DestinationId>(internal ? reactors - 1 : (Fnv1a(key) >> 16) % reactors);
}

// ---- from the source node

std::unique_ptr<Session> Standbys::Open(SessionImage image) {
  BrokerContext& context = host_.context;
  if (is_closed_ || context.memory_level >= MemoryLevel::kRefuseSubscribers) return nullptr;
  if (standbys_.size() >= context.limits.parked_max) return nullptr;
  SessionOptions options{.client_id = image.client_id,
                         .principal = image.principal,
                         .incarnation = image.incarnation,
                         .resume_token = image.id.internal ? "" : image.id.key,
                         .internal = image.id.internal};
  if (!options.internal && context.node.users != nullptr) {
    options.login = std::make_shared<const rights::Login>(
        *context.node.users, image.identity.value_or(rights::Identity()));
    const auto access = options.login->Current();
    if (access->nobody() || access->user() != options.principal) return nullptr;
  }
  auto session = std::make_unique<Session>(host_, nullptr, std::move(options), 0);
  session->move_in_ = std::make_unique<MoveIn>(*session, *this);
  if (!session->move_in_->Begin(std::move(image))) return nullptr;
  session->ForEachLane([&](LiveLane& lane) { lane.Rest(context.now()); });
  return session;
}

void Standbys::Prepare(std::vector<SessionImage> images, uint64_t links, Prepared done) {
  Preparation preparation{{}, std::move(done)};
  for (SessionImage& image : images) {
    const Key& key = preparation.keys.emplace_back(image.id.internal, image.id.key);
    const Cut cut = image.id.cut;
    if (const auto old = standbys_.find(key); old != standbys_.end()) {
      End(old, MoveResult::kCancelled);
    }
    std::unique_ptr<Session> session = Open(std::move(image));
    if (session == nullptr) continue;
    standbys_[key] = {
        .session = std::move(session), .cut = cut, .links = links, .since = host_.context.now()};
    ++host_.context.node.moves.standbys;
  }
  preparations_.push_back(std::move(preparation));
  FinishPreparations();
}

void Standbys::OnKnown() {
  if (preparations_.empty() || std::exchange(is_finish_due_, true)) return;
  host_.context.Later([this] {
    is_finish_due_ = false;
    FinishPreparations();
  });
}

void Standbys::FinishPreparations() {
  std::erase_if(preparations_, [this](const Preparation& preparation) {
    std::vector<std::string> refused;
    for (const Key& key : preparation.keys) {
      const auto found = standbys_.find(key);
      if (found == standbys_.end()) {
        refused.push_back(key.second);
        continue;
      }
      const Session* const session = found->second.session.get();
      const bool waits = session != nullptr && session->move_in_ && !session->move_in_->is_known();
      if (waits && !Mutated(Mutant::kCutBeforeStandbyIsKnown)) return false;
    }
    preparation.done(std::move(refused));
    return true;
  });
}

void Standbys::Release(EndedMove move, uint64_t links) {
  const auto place = standbys_.find({move.id.internal, move.id.key});
  // A move without a cut revokes whichever attempt is here.
  if (place == standbys_.end() || (move.id.cut != 0 && move.id.cut != place->second.cut)) {
    if (move.result != MoveResult::kWhole) host_.context.node.moves.Count(move.result);
    return;
  }
  if (move.result != MoveResult::kWhole) return End(place, move.result);
  Standby& standby = place->second;
  if (standby.session == nullptr) return End(place, standby.failure);
  MoveIn* const move_in = standby.session->move_in_.get();
  if (move_in == nullptr) return End(place, MoveResult::kSlowClient);
  move_in->Release(move.unsubscribed);
  const bool has_new_peer = links != standby.links && !Mutated(Mutant::kStandbyIgnoresNewPeer);
  if (move_in->is_spoiled() || has_new_peer) return End(place, MoveResult::kLoss);
  standby.released = std::move(move);
  standby.since = host_.context.now();
  WakeClient(standby);
}

// ---- from the client

Standbys::Place Standbys::Find(const SessionDirectory::Client& client, bool internal) {
  const auto place = standbys_.find({internal, std::string(client.resume_token)});
  if (place == standbys_.end() || place->second.session == nullptr) return standbys_.end();
  const SessionOptions& owner = place->second.session->options();
  const bool is_own = owner.principal == client.principal && owner.client_id == client.client_id &&
                      owner.incarnation == client.incarnation;
  return is_own ? place : standbys_.end();
}

bool Standbys::Await(const SessionDirectory::Client& client, const Wake& wake) {
  const auto place = Find(client, /*internal=*/false);
  if (place == standbys_.end() || place->second.released) return false;
  Standby& standby = place->second;
  standby.wakes.push_back(wake);
  standby.waits_until = std::min(standby.waits_until, host_.context.now() + kClientWaitMax);
  return true;
}

std::unique_ptr<Session> Standbys::Claim(SessionSink& sink, const SessionOptions& options,
                                         SessionId id) {
  if (standbys_.empty()) return nullptr;
  const auto place = Find({options.principal, options.client_id, options.incarnation,
                           options.internal ? options.client_id : options.last_token},
                          options.internal);
  if (place == standbys_.end()) return nullptr;
  Standby& standby = place->second;
  if (!standby.released) {
    Fail(standby, MoveResult::kNodeUnreachable);
    return nullptr;
  }
  const bool has_all = options.internal || options.last_frames >= standby.released->frames ||
                       Mutated(Mutant::kFramesNotCounted);
  std::unique_ptr<Session> session = std::move(standby.session);
  MoveResult result = !has_all ? MoveResult::kLoss : MoveResult::kSlowClient;
  if (has_all && session->move_in_ != nullptr) {
    session->Adopt(options, std::move(standby.released->cargo));
    result = session->move_in_->Claim() ? MoveResult::kWhole : MoveResult::kLimit;
  }
  End(place, result);
  if (result != MoveResult::kWhole) return nullptr;
  arriving_.push_back(session->move_in_.get());
  ++host_.context.node.moves.arriving;
  session->Begin(sink, id);
  return session;
}

void Standbys::OnArrived(MoveIn& move) {
  host_.context.node.moves.arriving -= std::erase(arriving_, &move);
}

// ---- failures

void Standbys::OnCutCrossed(Cut stamp, Cut earlier) {
  for (const auto& [key, standby] : standbys_) {
    const bool is_crossed = stamp < standby.cut && standby.cut <= earlier;
    if (is_crossed && standby.session != nullptr && standby.session->move_in_ != nullptr) {
      standby.session->move_in_->Spoil();
    }
  }
}

void Standbys::Tick() {
  const Instant now = host_.context.now();
  for (auto next = standbys_.begin(); next != standbys_.end();) {
    const auto place = next++;
    Standby& standby = place->second;
    MoveIn* const move_in = standby.session == nullptr ? nullptr : standby.session->move_in_.get();
    const Duration age = now - standby.since;
    if (standby.released) {
      if (age >= kCountedFor && move_in != nullptr && !place->first.first)
        move_in->SetCounted(false);
      if (age >= kUnclaimedMax) End(place, MoveResult::kNotClaimed);
    } else if (age >= kUnreleasedMax) {
      End(place, standby.failure);
    } else if (move_in != nullptr && (move_in->is_spoiled() || now >= standby.waits_until)) {
      Fail(standby, move_in->is_spoiled() ? MoveResult::kLoss : MoveResult::kNodeUnreachable);
    }
  }
  for (MoveIn* const move : arriving_) move->Tick(now);
  FinishPreparations();
}

void Standbys::Fail(Standby& standby, MoveResult why) {
  standby.session.reset();
  standby.failure = why;
  WakeClient(standby);
}

void Standbys::WakeClient(Standby& standby) {
  if (standby.wakes.empty()) return;
  host_.context.Later([wakes = std::exchange(standby.wakes, {})] {
    for (const auto& weak : wakes) {
      if (const auto wake = weak.lock()) (*wake)();
    }
  });
}

void Standbys::End(Place place, MoveResult result) {
  WakeClient(place->second);
  standbys_.erase(place);
  --host_.context.node.moves.standbys;
  host_.context.node.moves.Count(result);
}

void Standbys::Close() {
  is_closed_ = true;
  while (!standbys_.empty()) End(standbys_.begin(), MoveResult::kCancelled);
}

}  // namespace belfry::core
