// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/membership.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/reachable_address.h"
#include "broker/config/value_text.h"

namespace belfry::cluster {
namespace {

using config::Quoted;

// A seed whose node we know is asked again only while that node is away: it may be back elsewhere.
constexpr Duration kAskAgain = std::chrono::seconds(5);

// Of what others send and we keep or show.
constexpr size_t kNameShownMax = 64;
constexpr size_t kRefusalsKept = 8;

std::string Shown(std::string_view name) { return Quoted(name, kNameShownMax); }

// The other side has judged: trying again soon would not change it.
bool IsRefusal(StatusCode code) {
  return code == StatusCode::kFailedPrecondition || code == StatusCode::kAlreadyExists ||
         code == StatusCode::kResourceExhausted || code == StatusCode::kInvalidArgument ||
         code == StatusCode::kPermissionDenied || code == StatusCode::kUnauthenticated ||
         code == StatusCode::kUnimplemented;
}

std::string_view Difference(uint64_t one, uint64_t other) {
  const bool nodes = one >> 32 != other >> 32;
  const bool topics = static_cast<uint32_t>(one) != static_cast<uint32_t>(other);
  return nodes && topics ? "cluster.nodes and [[topics]]" : nodes ? "cluster.nodes" : "[[topics]]";
}

std::string ProblemOf(const Status& how) {
  if (how.code() == StatusCode::kUnimplemented) {
    return "the gRPC server at that address is not a Belfry peer; use the node's listen.peer "
           "address, not its listen.grpc";
  }
  return MessageOf(how);
}

}  // namespace

Membership::Membership(MembershipOptions options) : options_(std::move(options)) {}

void Membership::SetSeeds(const std::vector<std::string>& addresses, Instant now) {
  seeds_known_ = true;
  std::erase_if(seeds_, [&](const auto& seed) {
    return std::find(addresses.begin(), addresses.end(), seed.first) == addresses.end();
  });
  for (const std::string& address : addresses) {
    const auto [seed, is_new] = seeds_.try_emplace(address, NextRandomSeed());
    if (is_new) seed->second.attempt.due = now;
  }
}

std::string Membership::SeedNode(std::string_view address) const {
  const auto seed = seeds_.find(address);
  return seed == seeds_.end() ? "" : seed->second.node_id;
}

Status Membership::CheckHomes(std::string_view node_id, const peer::v1::Service& service) const {
  const auto& theirs = service.homes();
  const auto& own = service_.homes();
  if (theirs.empty() || own.empty() ||
      std::equal(theirs.begin(), theirs.end(), own.begin(), own.end())) {
    return {};
  }
  return FailedPrecondition(fmt::format(
      "nodes {} and {} belong to different clusters: topics are stored on {} there, and on {} "
      "here; remove the wrong node from cluster.seeds, or start it with an empty node.data_dir",
      Shown(node_id), Shown(options_.node_id), fmt::join(theirs, ", "), fmt::join(own, ", ")));
}

Status Membership::CheckHomes(std::string_view node_id) const {
  const auto member = members_.find(node_id);
  return member == members_.end() ? Status() : CheckHomes(node_id, member->second.service);
}

void Membership::FillHello(peer::v1::Hello& hello, std::string_view to) const {
  hello.set_min_version(kVersionMin);
  hello.set_max_version(kVersionMax);
  hello.set_cluster_id(options_.cluster_id);
  hello.set_has_replay(keeps_replay());
  hello.set_logs_digest(options_.logs_digest);
  hello.set_rules_version(options_.rules_version);
  hello.set_takes_over_homes(takes_over_homes());
  hello.set_to(std::string(to));
  peer::v1::Member& self = *hello.mutable_self();
  self.set_node_id(options_.node_id);
  self.set_incarnation(options_.incarnation);
  self.set_peer_address(options_.peer_address);
  self.set_client_address(options_.client_address);
  self.set_redis_address(options_.redis_address);
  *self.mutable_service() = service_;
}

std::vector<Membership::Dial> Membership::TakeDials(Instant now) {
  std::vector<Dial> dials;
  if (leaving_) return dials;
  // Who refused this node was taken out of the seeds, or has stopped, and will not be asked again.
  if (!refusal_.empty() && !LooksFor(refused_by_)) refusal_.clear();
  const auto take = [now](Attempt& attempt) {
    if (attempt.under_way || attempt.due > now) return false;
    attempt.under_way = true;
    return true;
  };
  for (auto& [node_id, attempt] : attempts_) {
    const Member& member = members_.find(node_id)->second;
    if (member.left && attempt.tried) continue;
    if (take(attempt)) dials.push_back({member.peer_address, node_id});
  }
  for (auto& [address, seed] : seeds_) {
    if (seed.node_id == options_.node_id) continue;
    const auto member = members_.find(seed.node_id);
    if (member != members_.end() && member->second.connected()) continue;
    if (take(seed.attempt)) dials.push_back({address, ""});
  }
  return dials;
}

bool Membership::LooksFor(std::string_view address) const {
  return seeds_.contains(address) ||
         std::any_of(members_.begin(), members_.end(), [&](const auto& member) {
           return member.second.peer_address == address && !member.second.left;
         });
}

bool Membership::IsSelf(const peer::v1::Hello& hello) const {
  return hello.self().node_id() == options_.node_id &&
         hello.self().incarnation() == options_.incarnation;
}

std::string Membership::NodeWithDiskOf(const peer::v1::Member& node) const {
  const uint64_t disk = node.service().replica_id();
  if (disk == 0 || node.node_id() == options_.node_id) return "";
  if (service_.replica_id() == disk) return options_.node_id;
  for (const auto& [node_id, member] : members_) {
    const bool there = member.connected() && !member.left && node_id != node.node_id();
    if (there && member.service.replica_id() == disk) return node_id;
  }
  return "";
}

Status Membership::CheckHello(const peer::v1::Hello& hello, std::string_view heard_from) const {
  const std::string& node_id = hello.self().node_id();
  // Where it listens says more than the port that it happened to call from.
  std::string address = ReachableAddress(hello.self().peer_address(), heard_from);
  if (address.empty()) address = heard_from;
  if (hello.min_version() > kVersionMax || hello.max_version() < kVersionMin) {
    return FailedPrecondition(fmt::format(
        "node {} at {} speaks versions {} to {} of the peer protocol, node {} versions {} to {}; "
        "upgrade the older one",
        Shown(node_id), address, hello.min_version(), hello.max_version(), Shown(options_.node_id),
        kVersionMin, kVersionMax));
  }
  // Releases up to 0.6 speak only version 1, and of them only 0.6 sets this flag.
  if (hello.max_version() == 1 && !hello.self().service().moves_sessions()) {
    return FailedPrecondition(
        fmt::format("node {} at {} is older than 0.6, and cannot be in a cluster with node {}; "
                    "upgrade the cluster through 0.6, or with all nodes stopped",
                    Shown(node_id), address, Shown(options_.node_id)));
  }
  if (hello.cluster_id() != options_.cluster_id) {
    return FailedPrecondition(fmt::format(
        "node {} at {} belongs to cluster {}, node {} to cluster {}; set the same cluster.id on "
        "both, or remove the other node's address from cluster.seeds, and restart",
        Shown(node_id), address, Shown(hello.cluster_id()), Shown(options_.node_id),
        Shown(options_.cluster_id)));
  }
  if (!config::IsName(node_id)) {
    return InvalidArgument(
        fmt::format("the node at {} has no valid node.id: {}", address, Shown(node_id)));
  }
  if (node_id == options_.node_id && !IsSelf(hello)) {
    return MakeStatus(StatusCode::kAlreadyExists,
                      fmt::format("two nodes have the node.id {}: the one at {} and the one whose "
                                  "listen.peer is {}; each node needs a unique node.id",
                                  Shown(node_id), address, options_.peer_address));
  }
  if (const std::string twin = NodeWithDiskOf(hello.self()); !twin.empty()) {
    return MakeStatus(
        StatusCode::kAlreadyExists,
        fmt::format("nodes {} and {} have the same data in node.data_dir, so one is a clone of the "
                    "other: start the clone with an empty node.data_dir (a node that only changed "
                    "its node.id is accepted once its old connection times out)",
                    Shown(twin), Shown(node_id)));
  }
  if (!IsSelf(hello) && (hello.has_replay() || keeps_replay())) {
    return FailedPrecondition(fmt::format(
        "node {} stores its replay topics as a standalone node; give it the same cluster.seeds as "
        "the other nodes and restart it: its topics then belong to the cluster",
        Shown(keeps_replay() ? options_.node_id : node_id)));
  }
  if (Status same = CheckHomes(node_id, hello.self().service()); !IsSelf(hello) && !same.ok()) {
    return same;
  }
  if (!IsSelf(hello) && !AgreesOnLogs(hello)) {
    return FailedPrecondition(
        fmt::format("nodes {} and {} have different {}, so they would store different messages; "
                    "give the new node the same settings as the cluster, and restart it. If "
                    "[[topics]] is already the same in both files, move shared-settings out of "
                    "node.data_dir on the node with the wrong settings",
                    Shown(node_id), Shown(options_.node_id),
                    Difference(hello.logs_digest(), options_.logs_digest)));
  }
  return {};
}

bool Membership::AgreesOnLogs(const peer::v1::Hello& hello) const {
  if (hello.logs_digest() == options_.logs_digest) return true;
  if (hello.takes_over_homes() || takes_over_homes()) return true;
  if (hello.logs_digest() >> 32 != options_.logs_digest >> 32) return false;
  const uint64_t theirs = hello.rules_version();
  const uint64_t own = options_.rules_version;
  return theirs != 0 && own != 0 && (theirs != own || own > 2);
}

Status Membership::OnAnswer(const Dial& dial, const peer::v1::Hello& hello, Instant now) {
  if (leaving_) return Unavailable("this node is stopping");
  if (Status status = CheckHello(hello, dial.address); !status.ok()) return status;
  const std::string& node_id = hello.self().node_id();
  if (!dial.node_id.empty() && dial.node_id != node_id) {
    return NotFound(fmt::format("the node at {} is {}, not {}", dial.address, Shown(node_id),
                                Shown(dial.node_id)));
  }
  if (const auto seed = seeds_.find(dial.address); dial.node_id.empty() && seed != seeds_.end()) {
    seed->second.node_id = node_id;
  }
  if (IsSelf(hello)) return {};
  const StatusOr<Member*> member = Learn(hello, dial.address, now);
  if (!member.ok()) return member.status();
  let_in_ = true;
  refusal_.clear();
  if (dial.node_id.empty()) return {};
  attempts_.find(node_id)->second.tried = true;
  (*member)->dialled = true;
  (*member)->problem.clear();
  OnConnected(**member);
  return {};
}

void Membership::OnDialOver(const Dial& dial, const Status& how, Instant now) {
  Attempt* attempt = nullptr;
  bool stood = false;
  if (dial.node_id.empty()) {
    const auto seed = seeds_.find(dial.address);
    if (seed == seeds_.end()) return;
    attempt = &seed->second.attempt;
    seed->second.problem = how.ok() ? "" : ProblemOf(how);
    stood = how.ok();
  } else {
    const auto member = members_.find(dial.node_id);
    if (member == members_.end()) return;
    attempt = &attempts_.find(dial.node_id)->second;
    stood = std::exchange(member->second.dialled, false);
    if (!how.ok()) member->second.problem = ProblemOf(how);
    if (stood) OnDisconnected(member->second, now);
  }
  attempt->under_way = false;
  attempt->tried = true;
  if (stood) attempt->backoff.Reset();
  attempt->due = now + (dial.node_id.empty() && stood ? kAskAgain : attempt->backoff.Next());
  if (!let_in_ && IsRefusal(how.code())) {
    // The first one stands for all, as long as it does.
    if (refusal_.empty()) refused_by_ = dial.address;
    if (dial.address == refused_by_) {
      refusal_ = fmt::format("{}: {}", dial.address, ProblemOf(how));
    }
  } else if (dial.address == refused_by_) {
    // It is gone, or has changed its mind.
    refusal_.clear();
  }
}

Status Membership::OnCall(const peer::v1::Hello& hello, std::string_view address, Instant now) {
  const Status status = LetIn(hello, address, now);
  if (IsRefusal(status.code()) && refusals_.size() < kRefusalsKept) {
    refusals_.push_back(MessageOf(status));
  }
  return status;
}

Status Membership::LetIn(const peer::v1::Hello& hello, std::string_view address, Instant now) {
  if (leaving_) {
    return Unavailable(fmt::format("node {} is stopping", Shown(options_.node_id)));
  }
  if (Status status = CheckHello(hello, address); !status.ok()) return status;
  if (!hello.to().empty() && hello.to() != options_.node_id) {
    return NotFound(
        fmt::format("this is node {}, not {}", Shown(options_.node_id), Shown(hello.to())));
  }
  // Its own address is among its seeds.
  if (IsSelf(hello)) return {};
  const StatusOr<Member*> member = Learn(hello, address, now);
  if (!member.ok()) return member.status();
  if (hello.to().empty()) return {};
  ++(*member)->calling;
  OnConnected(**member);
  return {};
}

void Membership::OnCallOver(std::string_view node_id, Instant now) {
  const auto member = members_.find(node_id);
  if (member == members_.end() || member->second.calling == 0) return;
  --member->second.calling;
  OnDisconnected(member->second, now);
}

StatusOr<Member*> Membership::Learn(const peer::v1::Hello& hello, std::string_view address,
                                    Instant now) {
  const peer::v1::Member& self = hello.self();
  const std::string peer_address = ReachableAddress(self.peer_address(), address);
  if (peer_address.empty()) {
    return InvalidArgument(fmt::format("node {} at {} advertises no valid peer address: {}",
                                       Shown(self.node_id()), address, Shown(self.peer_address())));
  }
  if (IsClosedToUs(self.peer_address(), address)) {
    return FailedPrecondition(fmt::format(
        "node {} connected from {}, but its listen.peer = {} cannot be reached from other "
        "machines; set it to \"0.0.0.0\" with the same port, or to an address of its machine",
        Shown(self.node_id()), address, Shown(self.peer_address())));
  }
  auto found = members_.find(self.node_id());
  Member* member = found == members_.end() ? nullptr : &found->second;
  if (member != nullptr && member->incarnation != self.incarnation() && member->connected()) {
    return MakeStatus(StatusCode::kAlreadyExists,
                      fmt::format("node.id {} is in use by the node at {}, so the node at {} is "
                                  "refused; each node needs a unique node.id (a node that has just "
                                  "restarted is accepted once its old connection times out)",
                                  Shown(self.node_id()), member->peer_address, address));
  }
  if (member == nullptr) {
    member = Add(self.node_id(), now);
    if (member == nullptr && Displace()) member = Add(self.node_id(), now);
    if (member == nullptr) {
      return ResourceExhausted(
          fmt::format("node {} already has {} peers, the maximum for a cluster",
                      Shown(options_.node_id), options_.peers_max));
    }
  }
  if (member->incarnation != self.incarnation() || member->peer_address != peer_address) {
    SetLife(*member, self.incarnation(), now);
  }
  member->left = false;
  OnService(self.node_id(), self.service());
  member->peer_address = peer_address;
  const auto reachable = [&](const std::string& said) {
    return IsClosedToUs(said, address) ? std::string() : ReachableAddress(said, address);
  };
  member->client_address = reachable(self.client_address());
  member->redis_address = reachable(self.redis_address());
  return member;
}

// What was true of its last life, or of its last address, need not be of this one.
void Membership::SetLife(Member& member, uint64_t incarnation, Instant now) {
  if (member.incarnation != incarnation) member.service.Clear();
  member.incarnation = incarnation;
  member.met = false;
  member.problem.clear();
  Attempt& attempt = attempts_.find(member.node_id)->second;
  attempt.backoff.Reset();
  attempt.due = now;
}

Member* Membership::Add(const std::string& node_id, Instant now) {
  if (members_.size() >= options_.peers_max) return nullptr;
  // It is back before anybody took note.
  std::erase(forgotten_, node_id);
  Member& member = members_[node_id];
  member.node_id = node_id;
  member.last_seen = now;
  attempts_.try_emplace(node_id, NextRandomSeed()).first->second.due = now;
  return &member;
}

bool Membership::Displace() {
  const Member* longest = nullptr;
  for (const auto& [node_id, member] : members_) {
    if (member.connected() || attempts_.find(node_id)->second.under_way) continue;
    if (longest == nullptr || member.last_seen < longest->last_seen) longest = &member;
  }
  if (longest == nullptr) return false;
  Forget(std::string(longest->node_id));
  return true;
}

void Membership::Forget(const std::string& node_id) {
  forgotten_.push_back(node_id);
  news_.erase(node_id);
  attempts_.erase(node_id);
  members_.erase(node_id);
}

void Membership::OnConnected(Member& member) {
  moved_ = true;
  if (!std::exchange(member.met, true)) news_.insert(member.node_id);
}

void Membership::OnDisconnected(Member& member, Instant now) {
  moved_ = true;
  if (member.connected()) return;
  member.last_seen = now;
  // It may come back elsewhere, and the addresses that led to it may know.
  for (auto& [address, seed] : seeds_) {
    if (seed.node_id == member.node_id && !seed.attempt.under_way) seed.attempt.due = now;
  }
}

void Membership::FillMembers(peer::v1::Members& members) const {
  for (const auto& [node_id, member] : members_) {
    if (!member.met) continue;
    peer::v1::Member& out = *members.add_members();
    out.set_node_id(node_id);
    out.set_incarnation(member.incarnation);
    out.set_peer_address(member.peer_address);
    out.set_client_address(member.client_address);
    out.set_left(member.left);
  }
}

void Membership::RepeatNews() {
  for (const auto& [node_id, member] : members_) {
    if (member.connected() && !member.left) news_.insert(node_id);
  }
}

bool Membership::TakeNews(peer::v1::Members& members) {
  if (news_.empty()) return false;
  FillMembers(members);
  auto& all = *members.mutable_members();
  all.erase(std::remove_if(all.begin(), all.end(),
                           [&](const auto& member) { return !news_.contains(member.node_id()); }),
            all.end());
  news_.clear();
  return !all.empty();
}

void Membership::OnMembers(const peer::v1::Members& members, std::string_view address,
                           Instant now) {
  for (const peer::v1::Member& told : members.members()) {
    if (!config::IsName(told.node_id()) || told.node_id() == options_.node_id) continue;
    const auto known = members_.find(told.node_id());
    if (known != members_.end()) {
      Member& member = known->second;
      // What a connection shows is surer; an older life is no news.
      if (member.connected() || told.incarnation() < member.incarnation) continue;
      // A node that was removed while it was cut off may be back, and have given this one up, too.
      if (told.left() || member.left) attempts_.find(told.node_id())->second.tried = told.left();
      if (told.left()) member.left = true;
      if (told.left() || told.incarnation() == member.incarnation) continue;
    }
    const std::string peer_address = ReachableAddress(told.peer_address(), address);
    if (told.left() || peer_address.empty()) continue;
    Member* const member = known != members_.end() ? &known->second : Add(told.node_id(), now);
    if (member == nullptr) continue;
    SetLife(*member, told.incarnation(), now);
    member->left = false;
    member->peer_address = peer_address;
    member->client_address = ReachableAddress(told.client_address(), address);
  }
}

void Membership::OnGoodbye(std::string_view node_id) {
  const auto member = members_.find(node_id);
  if (member == members_.end() || std::exchange(member->second.left, true)) return;
  news_.insert(member->first);
}

void Membership::OnService(std::string_view node_id, const peer::v1::Service& service) {
  const auto member = members_.find(node_id);
  if (member == members_.end() || service.version() < member->second.service.version()) return;
  moved_ |= service.clients() != member->second.service.clients();
  member->second.service = service;
  if (CheckHomes(node_id, service).ok()) return;
  // The connection ends soon. Until then nothing that a node of another cluster does counts here.
  peer::v1::Service& stranger = member->second.service;
  stranger.Clear();
  stranger.set_version(service.version());
  *stranger.mutable_homes() = service.homes();
}

bool Membership::SetService(peer::v1::Service service) {
  service.set_version(service_.version());
  if (service.SerializeAsString() == service_.SerializeAsString()) return false;
  service.set_version(service_.version() + 1);
  service_ = std::move(service);
  return true;
}

bool Membership::IsPassing(const Member& member) const {
  const std::string& region = member.service.region();
  // One that this node has only heard of has not said its region.
  const bool has_label = !region.empty() || (!member.met && !service_.region().empty());
  if (!has_label || (options_.stores_topics && options_.stores_topics(member.node_id))) {
    return false;
  }
  const auto shows_region_reachable = [&](const auto& entry) {
    const Member& other = entry.second;
    return other.service.region() == region &&
           (other.connected() || (other.left && other.last_seen > member.last_seen));
  };
  return member.left || region.empty() || region == service_.region() ||
         std::ranges::any_of(members_, shows_region_reachable);
}

std::vector<std::string> Membership::TakeForgotten(Instant now) {
  std::vector<std::string> away;
  for (const auto& [node_id, member] : members_) {
    if (member.connected() || attempts_.find(node_id)->second.under_way) continue;
    const Duration absence = now - member.last_seen;
    if (absence > options_.forget_after ||
        (absence > options_.forget_passing_after && IsPassing(member))) {
      away.push_back(node_id);
    }
  }
  for (const std::string& node_id : away) Forget(node_id);
  return std::exchange(forgotten_, {});
}

std::string Membership::searching_for() const {
  if (!seeds_known_) return "the addresses of cluster.seeds";
  bool others = false;
  std::string problem;
  for (const auto& [address, seed] : seeds_) {
    if (address == options_.peer_address) continue;
    if (!seed.attempt.tried) return fmt::format("a response from {}", address);
    if (seed.node_id == options_.node_id) continue;
    others = true;
    problem = fmt::format("{}: {}", address, seed.problem);
  }
  for (const auto& [node_id, member] : members_) {
    if (member.left) continue;
    if (!attempts_.find(node_id)->second.tried) return fmt::format("a link to node {}", node_id);
    if (member.dialled && member.calling == 0) {
      return fmt::format("node {} to connect back to {}", node_id, options_.peer_address);
    }
  }
  return others && !let_in_ ? fmt::format("any node in cluster.seeds ({})", problem) : "";
}

bool Membership::asked_all() const {
  const auto tried = [](const Attempt& attempt) { return attempt.tried; };
  return std::all_of(seeds_.begin(), seeds_.end(),
                     [&](const auto& seed) { return tried(seed.second.attempt); }) &&
         std::all_of(attempts_.begin(), attempts_.end(), [&](const auto& attempt) {
           return tried(attempt.second) || members_.find(attempt.first)->second.left;
         });
}

}  // namespace belfry::cluster
