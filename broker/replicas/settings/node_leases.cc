// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/node_leases.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

using core::Mutant;
using core::Mutated;
using State = LocalSettings::State;

constexpr Duration kAskEvery = std::chrono::seconds(3);
constexpr Duration kAskUrgently = std::chrono::milliseconds(500);
// A node that is replaced loses its list, so only a majority can grant a long lease.
constexpr Duration kLongLease = std::chrono::minutes(50);
constexpr Duration kShortLease = std::chrono::seconds(10);
static_assert(kLongLease < LeaseList::kListedFor);
// How long a starting node waits for its first lease.
constexpr Duration kFirstLeasePatience = std::chrono::seconds(2);

}  // namespace

void NodeLeases::Join(cluster::Mesh& mesh) {
  mesh_ = &mesh;
  Publish();
  EndTurn();
}

bool NodeLeases::FindsNoStorage() const {
  bool has_met = false;
  for (const auto& [node_id, member] : nodes_.members()) {
    if (!member.connected() || member.service.version() == 0) continue;
    if (!member.service.homes().empty()) return false;
    has_met = true;
  }
  const auto is_own = [this](const cluster::SeedAddresses& seed) {
    return !seed.addresses.empty() && std::ranges::all_of(seed.addresses, [this](const auto& one) {
      return mesh_->membership().SeedNode(one) == node_.node_id;
    });
  };
  return has_met || node_.seeds == 0 || (!seeds_.empty() && std::ranges::all_of(seeds_, is_own));
}

void NodeLeases::EndTurn() {
  if (knows_cluster_ || (settings_.homes().empty() && !FindsNoStorage())) return;
  knows_cluster_ = true;
  Publish();
}

bool NodeLeases::grants() const {
  return settings_.stores() && settings_.local().vote().counts && settings_.local().met();
}

bool NodeLeases::informed() const { return mesh_->node().IsInformed(node_.clock); }

bool NodeLeases::is_removed() const {
  return std::ranges::count(settings_.removed(), node_.node_id) != 0;
}

void NodeLeases::Publish() {
  core::Node& node = mesh_->node();
  const bool knows_storage = !settings_.homes().empty();
  const bool needs_none =
      (knows_storage ? grants() : knows_cluster_) || Mutated(Mutant::kInformedWithoutLease);
  node.informed_until = needs_none ? Duration::max() : leased_until_;
  node.knows_storage_nodes = knows_storage;
  const bool is_alone = settings_.nodes() == std::vector{node_.node_id};
  const bool is_cut_off = !is_alone && nodes_.present_storage().empty();
  // A node that is still joining may yet hear of storage nodes.
  node.lacks_settings =
      knows_storage ? is_cut_off || !settings_.Others(/*ahead=*/true).empty() : !mesh_->ready();
}

void NodeLeases::Extend(Duration until) {
  if (!leaving_ && !settings_.refuses()) leased_until_ = std::max(leased_until_, until);
}

void NodeLeases::End() {
  ++ended_;
  leased_until_ = {};
  Publish();
  node_.announcer.AnnounceService();
}

void NodeLeases::Leave() {
  leaving_ = true;
  End();
}

void NodeLeases::Tick() {
  const Instant now = node_.clock.Now();
  EndTurn();
  if (settings_.homes().empty()) {
    // Hold a short lease in advance, so that publishers do not notice the bootstrap.
    if (serves_ && knows_cluster_) Extend(Now() + kShortLease);
    return;
  }
  if (settings_.refuses() && leased_until_ != Duration()) End();
  if (is_removed()) leased_until_ = std::min(leased_until_, Now() + kBriefLease);
  NoteGoodbyes();
  GiveUpRemoved();
  Recover();
  WatchSpread();
  Publish();
  if (informed() || nodes_.present_storage().empty()) {
    asking_since_.reset();
  } else if (!asking_since_) {
    asking_since_ = now;
  }
  const bool is_urgent =
      settings_.stores() ? settings_.local().vote().promise == 0 || !grants() || !Awaited().empty()
                         : leased_until_ < Now() + kLongLease / 2;
  const bool has_news = is_urgent && Situation() != asked_in_;
  if (!leaving_ && (has_news || now - asked_at_ >= (is_urgent ? kAskUrgently : kAskEvery))) Ask();
}

std::vector<uint64_t> NodeLeases::Situation() const {
  std::vector<uint64_t> situation = {settings_.digest(), ended_};
  for (const std::string& node_id : nodes_.present_storage()) {
    const peer::v1::Service& service = nodes_.members().at(node_id).service;
    situation.push_back(service.settings());
    situation.push_back(service.counts() && service.met() ? 1 : 0);
  }
  return situation;
}

void NodeLeases::NoteGoodbyes() {
  settings_.local().With([this](State& state) {
    for (const auto& [node_id, member] : nodes_.members()) {
      const uint32_t ended = member.service.lease_ended();
      if (ended != 0) state.leases.End(node_id, member.incarnation, ended, node_.clock.Now());
    }
  });
}

bool NodeLeases::MayHoldBriefLease(const std::string& node_id) const {
  return settings_.local().With([&](const State& state) {
    return state.leases.HasAskedSince(node_id, node_.clock.Now() - kBriefLease);
  });
}

void NodeLeases::GiveUpRemoved() {
  // A removed node keeps dialling, or two of them would give each other up.
  if (is_removed()) return;
  for (const std::string& node_id : settings_.removed()) {
    const auto member = nodes_.members().find(node_id);
    const bool is_member = member != nodes_.members().end() && !member->second.left;
    if (is_member && !MayHoldBriefLease(node_id)) mesh_->GiveUp(node_id);
  }
}

void NodeLeases::Remove(const std::string& node_id) {
  const auto member = nodes_.members().find(node_id);
  if (node_id == node_.node_id ||
      (member != nodes_.members().end() && member->second.connected())) {
    return;
  }
  mesh_->GiveUp(node_id);
  settings_.local().With([&](State& state) { state.leases.Remove(node_id, node_.clock.Now()); });
}

// ---- this node asks

void NodeLeases::Ask() {
  asked_at_ = node_.clock.Now();
  asked_in_ = Situation();
  const auto round = std::make_shared<Round>(Round{Now(), ended_ + 1, settings_.nodes()});
  std::erase_if(told_,
                [&](const auto& one) { return !std::ranges::count(round->storage, one.first); });
  peer::v1::LookQuestion question;
  peer::v1::LookSettings& what = *question.mutable_settings();
  what.set_digest(settings_.digest());
  what.mutable_lease()->set_node_id(node_.node_id);
  what.mutable_lease()->set_incarnation(mesh_->membership().options().incarnation);
  what.mutable_lease()->set_renewal(round->renewal);
  const uint64_t generation = settings_.local().With([this](State& state) {
    state.leases.Expire(asked_at_);
    return state.leases.generation();
  });
  for (const std::string& node_id : nodes_.present_storage()) {
    // Pass on ended leases: their holder may have left while it could reach no storage node.
    what.clear_leases();
    if (!settings_.stores() && told_[node_id] != generation) {
      *what.mutable_leases() = settings_.local().With([this](const State& state) {
        return state.leases.ToSend(asked_at_, /*only_ended=*/true);
      });
    }
    mesh_->Look(node_id, question, [=, this](const peer::v1::LookAnswer* answer) {
      if (answer == nullptr || !answer->has_vote()) return;
      told_[node_id] = generation;
      OnAnswer(*round, node_id, answer->vote());
    });
  }
}

void NodeLeases::OnAnswer(Round& round, const std::string& node_id,
                          const peer::v1::SettingsVote& vote) {
  const bool is_same = vote.digest() == WatchSpread();
  if (vote.has_leases()) {
    settings_.local().With([&](State& state) {
      state.leases.Merge(vote.leases(), node_.clock.Now());
      state.ballots.OnReport(node_id, is_same, vote.promise());
    });
    if (is_same) reported_.insert(node_id);
    Recover();
    WatchSpread();
  }
  if (round.renewal > ended_ && vote.lease_ended()) End();
  if (round.renewal > ended_ && vote.given()) {
    round.granted.insert(node_id);
    const Duration lease =
        Ballots::IsMajority(round.granted, round.storage) ? kLongLease : kShortLease;
    Extend(round.sent + (is_removed() ? kBriefLease : lease));
  }
  Publish();
  node_.announcer.AnnounceService();
}

void NodeLeases::Recover() {
  if (settings_.local().vote().promise != 0) return;
  const std::vector<std::string> storage = settings_.nodes();
  const std::vector<std::string> reachable = nodes_.present_storage();
  settings_.local().With(
      [&](State& state) { state.ballots.Recover(node_.node_id, storage, reachable); });
}

// ---- another node asks

void NodeLeases::Answer(const peer::v1::LookSettings& question,
                        const std::function<void(peer::v1::LookAnswer)>& reply) {
  const peer::v1::LeaseHolder& holder = question.lease();
  const bool lists = grants();
  const bool has_ended = settings_.local().With([&](State& state) {
    state.leases.Merge(question.leases(), node_.clock.Now());
    return lists && !state.leases.Add(holder, node_.clock.Now());
  });
  const auto answer_now = [=, this, digest = question.digest()] {
    peer::v1::LookAnswer answer;
    peer::v1::SettingsVote& vote = *answer.mutable_vote();
    vote.set_digest(settings_.digest());
    const bool is_same = digest == vote.digest() || Mutated(Mutant::kLeaseWithOtherSettings);
    vote.set_given(lists && !has_ended && is_same && settings_.local().IsSaved(holder));
    vote.set_lease_ended(has_ended);
    const bool asker_stores = std::ranges::count(settings_.nodes(), holder.node_id()) != 0;
    settings_.local().With([&](const State& state) {
      vote.set_promise(state.ballots.reported_promise());
      if (asker_stores) *vote.mutable_leases() = state.leases.ToSend(node_.clock.Now());
    });
    reply(std::move(answer));
  };
  if (!lists || has_ended || settings_.local().IsSaved(holder)) return answer_now();
  node_.topics.Post([this, answer_now] {
    // If this fails, the lease is not granted.
    (void)settings_.Save();
    node_.post(answer_now);
  });
}

// ---- changes of replay

uint64_t NodeLeases::WatchSpread() {
  const SettingsExchange::Versions own = settings_.versions();
  if (std::exchange(watched_, own.replay) != own.replay) {
    reached_.clear();
    reported_.clear();
  }
  if (watched_ <= settings_.local().replay_spread() || !settings_.stores()) return own.digest;
  for (const auto& [node_id, member] : nodes_.members()) {
    if (member.service.settings() == own.digest) reached_.insert(node_id);
  }
  if (!Awaited().empty()) return own.digest;
  settings_.local().With([this](State& state) { state.replay_spread = watched_; });
  return own.digest;
}

std::vector<std::string> NodeLeases::Awaited() const {
  if (watched_ <= settings_.local().replay_spread()) return {};
  std::set<std::string> awaited;
  if (!Mutated(Mutant::kListNotAwaited)) awaited = nodes_.lease_holders();
  std::erase_if(awaited, [this](const std::string& id) { return reached_.contains(id); });
  for (const std::string& node_id : settings_.removed()) {
    if (!MayHoldBriefLease(node_id)) awaited.erase(node_id);
  }
  for (const std::string& node_id : settings_.nodes()) {
    if (!reported_.contains(node_id)) awaited.insert(node_id);
  }
  awaited.erase(node_.node_id);
  return {awaited.begin(), awaited.end()};
}

// ---- status for operators

bool NodeLeases::soon() const {
  if (informed() || nodes_.present_storage().empty()) return false;
  return !asking_since_ || node_.clock.Now() - *asking_since_ < kFirstLeasePatience;
}

std::string NodeLeases::problem() const {
  if (informed() || leaving_) return "";
  const std::vector<std::string> missing =
      nodes_.missing({.stopped_storage = true, .members = false});
  const std::string fix =
      !knows_cluster_   ? "it has yet to reach another node of cluster.seeds"
      : missing.empty() ? "it is asking the storage nodes"
      : settings_.local().met()
          ? fmt::format("restore its link to {}", fmt::join(missing, ", "))
          : fmt::format(
                "the storage nodes have not been up together yet, and one of them may have "
                "a backup: start {}, or replace it (belfry cluster add, belfry cluster remove)",
                fmt::join(missing, ", "));
  return fmt::format(
      "this node cannot tell which topics have replay, so it delivers live messages but does not "
      "acknowledge them, unless a [[topics]] table gives them replay = \"none\"; {}",
      fix);
}

}  // namespace belfry::replicas
