// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/mesh.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/calling.h"
#include "broker/cluster/dialled.h"
#include "broker/cluster/move_receiver.h"
#include "broker/cluster/move_sender.h"
#include "broker/core/node/mutant.h"
#include "broker/core/node_news.h"
#include "common/check.h"
#include "net/reactor/narrow_paths.h"

namespace belfry::cluster {
namespace {

using core::InterestTable;
constexpr uint64_t kEverything = core::KnownInterest::kEverything;

// Counts of subscribers are only shown, so that peers hear of them now and then.
constexpr Duration kCountsEvery = std::chrono::milliseconds(100);
// Whoever asks for them waits no longer for a peer that has gone silent.
constexpr Duration kCountsPatience = std::chrono::milliseconds(500);
// A node that cannot connect to this one does not tell it what its logs commit.
constexpr Duration kAskSilentLogsEvery = std::chrono::seconds(5);
constexpr Duration kRepeatMembersEvery = std::chrono::seconds(30);

}  // namespace

Mesh::Mesh(core::Broker& broker, PeerDialer& dialer, const Clock& clock,
           MembershipOptions membership, MeshOptions options)
    : broker_(broker),
      node_(broker.node()),
      dialer_(dialer),
      clock_(clock),
      options_(std::move(options)),
      started_(clock.Now()),
      membership_(std::move(membership)),
      slots_(membership_.options().peers_max),
      move_sender_(std::make_unique<MoveSender>(*this, clock)),
      move_receiver_(std::make_unique<MoveReceiver>(*this)),
      feed_(node_.interest),
      is_quiet_(node_.is_quiet) {
  node_.peers = this;
  node_.interest.JoinCluster([this] {
    interest_changed_ = true;
    // Its turn ends with EndTurn.
    if (has_callers_) node_.control(broker_.self(), [](core::Broker&) {});
  });
  broker_.JoinIntake(*this);
  // The first Hello names the region, and says that nothing was published.
  if (!options_.region.empty() || is_quiet_) SetService({});
}

Mesh::~Mesh() {
  node_.peers = nullptr;
  broker_.LeaveIntake(*this);
}

// ---- peers

Mesh::Peer& Mesh::PeerOf(const std::string& node_id) {
  std::unique_ptr<Peer>& peer = peers_[node_id];
  if (peer == nullptr) {
    // Membership lets no more in than there are, once those that had to give way are gone.
    ForgetGone();
    const auto slot = std::find(slots_.begin(), slots_.end(), nullptr);
    BELFRY_CHECK(slot != slots_.end());
    const auto destination =
        static_cast<core::DestinationId>(node_.interest.reactors() + (slot - slots_.begin()));
    // Any node may keep logs some time.
    peer = std::make_unique<Peer>(broker_, destination, options_, logs_ != nullptr ? node_id : "");
    *slot = peer.get();
  }
  return *peer;
}

void Mesh::OnNobodyThere(const std::string& node_id) {
  const auto peer = peers_.find(node_id);
  if (peer != peers_.end() && peer->second->calling == nullptr) {
    peer->second->receiving.OnProcessGone(JoinedThrough(), clock_.Now());
  }
}

void Mesh::OnGoodbye(std::string_view node_id) {
  membership_.OnGoodbye(node_id);
  if (logs_ != nullptr) logs_->OnGoodbye(node_id);
}

void Mesh::GiveUp(const std::string& node_id) {
  const auto& members = membership_.members();
  const auto member = members.find(node_id);
  if (member == members.end() || member->second.connected()) return;
  OnGoodbye(node_id);
  const auto peer = peers_.find(node_id);
  if (peer != peers_.end()) peer->second->sending.OnGoodbye(clock_.Now());
}

void Mesh::ForgetGone() {
  for (const std::string& node_id : membership_.TakeForgotten(clock_.Now())) {
    const auto found = peers_.find(node_id);
    if (found == peers_.end() || found->second == nullptr) continue;
    Peer& peer = *found->second;
    peer.sending.Abandon();
    peer.receiving.Abandon(JoinedThrough());
    node_.interest.SetAway(peer.destination, false);
    if (logs_ != nullptr) logs_->OnForgotten(node_id);
    std::replace(slots_.begin(), slots_.end(), &peer, static_cast<Peer*>(nullptr));
    peers_.erase(found);
  }
}

void Mesh::Accept(std::unique_ptr<PeerConnection> connection) {
  calling_.push_back(std::make_unique<Calling>(*this, std::move(connection)));
  has_callers_ = true;
}

void Mesh::Share(LogSharing& logs) {
  logs_ = &logs;
  own_logs_ = logs.ServeSelf(broker_, clock_.Now());
}

void Mesh::OnService(const std::string& node_id, const peer::v1::Service& service) {
  membership_.OnService(node_id, service);
  const auto member = membership_.members().find(node_id);
  if (logs_ == nullptr || member == membership_.members().end()) return;
  // Of the two that may be under way the later one.
  logs_->OnService(node_id, member->second.service, clock_.Now());
}

bool Mesh::TellReplica(std::string_view node_id, std::string_view message) {
  for (const auto& connection : dialled_) {
    if (const auto taken = connection->TellReplica(node_id, message)) return *taken;
  }
  return true;
}

void Mesh::Dial() {
  const Instant now = clock_.Now();
  for (Membership::Dial& dial : membership_.TakeDials(now)) {
    // A node that stops only goes back to those who did not get everything.
    const auto peer = peers_.find(dial.node_id);
    if (stopping_ && (peer == peers_.end() || !peer->second->sending.OwesGoodbye(now))) {
      membership_.OnDialOver(dial, Unavailable("this node is stopping"), now);
      continue;
    }
    dialled_.push_back(std::make_unique<Dialled>(*this, std::move(dial)));
  }
}

void Mesh::Sweep() {
  std::erase_if(dialled_, [](const auto& connection) { return connection->over(); });
  std::erase_if(calling_, [](const auto& connection) { return connection->over(); });
  has_callers_ = !calling_.empty();
}

void Mesh::UpdateReading() {
  for (const auto& connection : calling_) connection->UpdateReading();
  if (own_logs_) own_logs_->SetTakesRequests(answers_logs());
}

// ---- records

void Mesh::Send(core::DestinationId peer, std::span<core::RoutedParcel> records) {
  Peer* const to = slots_[peer - node_.interest.reactors()];
  if (to != nullptr) return to->sending.Send(records);
  for (const core::RoutedParcel& routed : records) {
    if (routed.marker) routed.marker->Arrive();
  }
}

// Links give up their part of what the node has too much, as reactors do (Broker::ShedMemory): the
// longest first, half of what waits in it.
void Mesh::ShedMemory() {
  core::MemoryBudget& memory = node_.memory;
  if (memory.level() == core::MemoryLevel::kCalm) return;
  if (std::exchange(memory_observation_, memory.observations()) == memory.observations()) return;
  size_t waiting = 0;
  for (const auto& [node_id, peer] : peers_) waiting += peer->sending.waiting_bytes();
  memory.TellQueued(core::MemoryBudget::kPeers, waiting);
  const size_t part = memory.PartOf(waiting, memory.excess());
  for (size_t given = 0; given < part && given < waiting / 2;) {
    const auto longest =
        std::max_element(peers_.begin(), peers_.end(), [](const auto& a, const auto& b) {
          return a.second->sending.waiting_bytes() < b.second->sending.waiting_bytes();
        });
    SendingLink& link = longest->second->sending;
    const size_t before = link.waiting_bytes();
    link.ShedHalf();
    if (link.waiting_bytes() == before) return;
    given += before - link.waiting_bytes();
  }
}

// ---- this node's interest

void Mesh::GatherInterest() {
  if (!interest_changed_.exchange(false)) return;
  counts_changed_ = true;
  feed_.Gather(InterestTable::Changes::kRouted);
}

uint64_t Mesh::JoinedThrough() const {
  const uint64_t known = node_.known_interest.version();
  return known == kEverything ? node_.interest.version() : std::max(joined_through_, known);
}

void Mesh::UpdateKnownInterest() {
  uint64_t known = kEverything;
  bool just_told = false;
  for (const auto& [node_id, peer] : peers_) {
    if (peer->receiving.awaited()) known = std::min(known, peer->receiving.acknowledged());
    just_told = just_told || peer->receiving.just_told();
  }
  const uint64_t before = node_.known_interest.version();
  if (known == before || (known > before && just_told)) return;
  SetKnownInterest(node_, known);
  // Read after that: what is younger has seen it.
  joined_through_ =
      std::max(joined_through_, before == kEverything ? node_.interest.version() : before);
}

// ---- counts of subscribers

void Mesh::AskCounts(std::function<void()> done) { asking_.push_back(std::move(done)); }

// All who ask in one turn ask together.
void Mesh::AskPeers() {
  if (!asking_.empty()) {
    const uint64_t number = ++last_question_;
    const core::Cut cut = core::Mutated(core::Mutant::kNextLeaderLacksCut) ? 0 : node_.cut.Get();
    for (const auto& [node_id, peer] : peers_) peer->sending.AskCounts(number, cut);
    questions_.push_back({number, clock_.Now() + kCountsPatience, std::exchange(asking_, {})});
  }
  while (!questions_.empty()) {
    const CountsQuestion& question = questions_.front();
    const bool answered = std::all_of(peers_.begin(), peers_.end(), [&](const auto& peer) {
      return peer.second->sending.HasAnswered(question.number);
    });
    if (!answered && clock_.Now() < question.until) return;
    UpdateAway();
    for (const auto& done : question.asked_by) done();
    questions_.pop_front();
  }
}

void Mesh::AskArrival(std::function<void()> done) { asking_arrival_.push_back(std::move(done)); }

void Mesh::TellArrivals() {
  if (!asking_arrival_.empty()) {
    Arrival& arrival = arrivals_.emplace_back();
    for (const auto& [node_id, peer] : peers_) arrival.records[node_id] = peer->sending.records();
    arrival.until = clock_.Now() + kCountsPatience;
    arrival.asked_by.swap(asking_arrival_);
  }
  const auto has_arrived = [this](const auto& wanted) {
    const auto peer = peers_.find(wanted.first);
    return peer == peers_.end() || peer->second->sending.HasArrived(wanted.second);
  };
  while (!arrivals_.empty()) {
    const Arrival& first = arrivals_.front();
    const bool arrived = std::all_of(first.records.begin(), first.records.end(), has_arrived);
    if (!arrived && clock_.Now() < first.until) return;
    for (const auto& done : first.asked_by) done();
    arrivals_.pop_front();
  }
}

void Mesh::UpdateAway() {
  for (const auto& [node_id, peer] : peers_) {
    node_.interest.SetAway(peer->destination, !peer->sending.up() && !peer->receiving.awaited());
  }
}

void Mesh::GatherCounts() {
  interest_changed_ = false;
  counts_changed_ = false;
  counts_told_ = clock_.Now();
  feed_.Gather(InterestTable::Changes::kAll);
}

// ---- for operators

void Mesh::Look(const std::string& node_id, peer::v1::LookQuestion question, Looks::Done done) {
  const auto connection = std::find_if(dialled_.begin(), dialled_.end(),
                                       [&](const auto& one) { return one->LooksAt(node_id); });
  if (connection == dialled_.end()) return done(nullptr);
  (*connection)->Look(std::move(question), std::move(done));
}

// ---- time

void Mesh::EndTurn() {
  if (has_callers_) GatherInterest();
  for (const auto& connection : calling_) connection->EndTurn();
  AskPeers();
  TellArrivals();
  if (!waits_.empty()) EndWaits();
  move_sender_->EndTurn();
  FillTrunks();
  for (const auto& [node_id, peer] : peers_) peer->sending.EndTurn(node_.known_interest.relayed());
  if (logs_ != nullptr) logs_->EndTurn();
  if (own_logs_) own_logs_->EndTurn();
  if (!peers_.empty()) ShedMemory();
  Sweep();
}

void Mesh::Tick() {
  const Instant now = clock_.Now();
  if (membership_.keeps_replay()) EndLinks();
  UpdateKnownInterest();
  for (const auto& [node_id, peer] : peers_) {
    peer->sending.Tick(now);
    peer->receiving.Tick(JoinedThrough(), now);
    const auto member = membership_.members().find(node_id);
    if (member != membership_.members().end() && member->second.left) {
      peer->receiving.OnLeft(JoinedThrough());
    }
    if (peer->trunk) peer->trunk->Tick(now);
  }
  WatchRelays(now);
  ChooseTrunks(now);
  UpdateAway();
  AskPeers();
  for (const auto& connection : dialled_) connection->Tick(now);
  for (const auto& connection : calling_) connection->Tick(now);
  if (logs_ != nullptr) logs_->Tick(now);
  looks_.Tick(now);
  move_sender_->Tick();
  AskSilentLogs(now);
  ForgetGone();
  Dial();
  TellNews();
  TellCounts(now);
  const bool waited = now - started_ >= options_.join_timeout && membership_.asked_all();
  if (ready_ || !(waited || waiting_for().empty())) return;
  ready_ = true;
  UpdateReading();
  SetService(membership_.service());
}

void Mesh::AskSilentLogs(Instant now) {
  if (logs_ == nullptr || now - silent_logs_asked_ < kAskSilentLogsEvery) return;
  silent_logs_asked_ = now;
  for (const auto& [node_id, peer] : peers_) {
    if (logs_->Answers(node_id) && peer->receiving.state() != LinkState::kUp) {
      TellLogsBack(node_, node_id);
    }
  }
}

// Its settings have changed since they were made, and messages of its logs would not cross them.
void Mesh::EndLinks() {
  const Status why = FailedPrecondition("this node now stores replay topics");
  for (const auto& connection : dialled_) connection->End(why);
  for (const auto& connection : calling_) connection->End(why);
}

void Mesh::TellNews() {
  if (clock_.Now() - news_repeated_ >= kRepeatMembersEvery) {
    news_repeated_ = clock_.Now();
    membership_.RepeatNews();
  }
  peer::v1::ControlFrame frame;
  if (!membership_.TakeNews(*frame.mutable_members())) return;
  for (const auto& connection : calling_) connection->Tell(frame);
}

void Mesh::TellCounts(Instant now) {
  if (peers_.empty()) {
    if (interest_changed_.exchange(false)) feed_.Skip();
    return;
  }
  GatherInterest();
  if (counts_changed_ && now - counts_told_ >= kCountsEvery) GatherCounts();
}

std::string Mesh::waiting_for() const {
  if (ready_) return "";
  if (std::string missing = membership_.searching_for(); !missing.empty()) return missing;
  for (const auto& [node_id, member] : membership_.members()) {
    if (member.left) continue;
    if (!member.connected()) {
      const bool was_here = member.met && clock_.Now() - member.last_seen < options_.dead_after;
      if (was_here) return fmt::format("node {} to reconnect", node_id);
      continue;
    }
    const auto peer = peers_.find(node_id);
    if (peer == peers_.end() || !peer->second->sending.up()) {
      return fmt::format("the subscriptions of node {}", node_id);
    }
    if (peer->second->receiving.state() != LinkState::kUp) {
      return fmt::format("node {} to acknowledge this node's subscriptions", node_id);
    }
  }
  return "";
}

peer::v1::ControlFrame Mesh::ServiceNews() const {
  peer::v1::ControlFrame frame;
  *frame.mutable_service() = membership_.service();
  return frame;
}

void Mesh::SetService(peer::v1::Service service) {
  service.set_logs(ready_);
  service.set_looks(answer_look_ != nullptr);
  // Only nodes of 0.6 read these four.
  service.set_moves_sessions(service.looks());
  service.set_values(true);
  service.set_glob_rules(true);
  service.set_socket_counts(true);
  service.set_quiet(is_quiet_ || core::Mutated(core::Mutant::kQuietAfterPublish));
  service.set_region(options_.region);
  service.set_zone(options_.zone);
  service.set_trunks(options_.trunks && !options_.region.empty());
  if (!membership_.SetService(std::move(service))) return;
  if (logs_ != nullptr) {
    logs_->OnService(membership_.options().node_id, membership_.service(), clock_.Now());
  }
  const peer::v1::ControlFrame frame = ServiceNews();
  for (const auto& connection : calling_) connection->Tell(frame);
  for (const auto& connection : dialled_) connection->Tell(frame);
}

void Mesh::EndQuiet() {
  if (!std::exchange(is_quiet_, false)) return;
  SetService(membership_.service());
  for (const auto& connection : dialled_) connection->Flush();
  node_.is_quiet = false;
}

// ---- the end

void Mesh::HoldLogs() {
  holding_logs_ = true;
  UpdateReading();
}

void Mesh::Stop() {
  if (std::exchange(stopping_, true)) return;
  peer::v1::ControlFrame frame;
  frame.mutable_goodbye()->set_reason("the node is stopping");
  for (const auto& connection : calling_) connection->Tell(frame);
  for (const auto& [node_id, peer] : peers_) peer->sending.Stop();
}

bool Mesh::stopped() const {
  const Instant now = clock_.Now();
  return stopping_ && std::none_of(peers_.begin(), peers_.end(), [&](const auto& peer) {
           return peer.second->sending.OwesGoodbye(now);
         });
}

std::vector<PeerStatus> Mesh::Peers() const {
  const Instant now = clock_.Now();
  std::vector<PeerStatus> peers;
  for (const auto& [node_id, member] : membership_.members()) {
    PeerStatus& status = peers.emplace_back();
    status.node_id = node_id;
    status.peer_address = member.peer_address;
    status.client_address = member.client_address;
    status.redis_address = member.redis_address;
    status.region = member.service.region();
    status.zone = member.service.zone();
    status.problem = member.problem;
    status.drained = member.service.drained();
    status.takes_clients = member.service.clients();
    status.can_relay = member.service.relays();
    const peer::v1::RelayState& relay = member.service.relay_state();
    status.relay = {relay.chosen(), relay.working(), relay.upstream_away()};
    const auto peer = peers_.find(node_id);
    if (peer == peers_.end()) continue;
    peer->second->sending.FillStatus(status);
    status.compressed = peer->second->compressed;
    status.answers_looks = status.sending == LinkState::kUp && member.service.looks();
    status.interest = node_.interest.FiltersOf(peer->second->destination);
    peer->second->receiving.FillStatus(status, now);
    if (status.up()) status.clock_ahead = peer->second->clock.ahead();
    if (status.problem.empty() && status.packet_bytes != 0)
      status.problem = reactor::kLargePacketsLost;
  }
  return peers;
}

std::string_view LinkStateName(LinkState state) {
  switch (state) {
    case LinkState::kDown:
      return "down";
    case LinkState::kSyncing:
      return "syncing";
    case LinkState::kUp:
      return "up";
    case LinkState::kLeft:
      return "left";
  }
  return "unknown";
}

}  // namespace belfry::cluster
