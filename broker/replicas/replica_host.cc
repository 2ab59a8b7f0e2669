// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/replica_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "broker/core/node/group_requests.h"
#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

// How long a starting node waits for its first shards to be on disk and have leaders.
constexpr Duration kFirstPatience = std::chrono::seconds(10);
constexpr Duration kReconcileEvery = std::chrono::milliseconds(200);
// How long a call of Prepare stays in effect. A pending change repeats the call more often.
constexpr Duration kPrepared = std::chrono::seconds(2);
// How long a settings change waits for its shards to start.
constexpr Duration kFormPatience = std::chrono::seconds(30);

}  // namespace

ReplicaHost::ReplicaHost(Options options)
    : options_(std::move(options)),
      keepers_(options_.node_id, options_.homes, options_.keepers, options_.zones),
      members_(options_.log),
      formation_({.node_id = options_.node_id,
                  .driver = {.directory = options_.directory,
                             .disk = options_.disk,
                             .owner = *this,
                             .listener = options_.listener,
                             .clock = options_.clock,
                             .log = options_.log},
                  .keepers = keepers_,
                  .members = members_,
                  .settings = options_.settings,
                  .post = options_.post,
                  .announcer = options_.announcer,
                  .listener = *this}),
      leaving_(*this, options_.topics),
      arriving_(*this, options_.topics, options_.clock, options_.log),
      led_(*this, options_.topics, arriving_, options_.listener, options_.clock, options_.log),
      balancer_(options_.node_id) {
  if (!HomeOf(ShardMap::kRestoredPlace).empty()) ExpectArrivals();
  arriving_.Start();
}

StatusOr<std::unique_ptr<ReplicaHost>> ReplicaHost::Open(Options options) {
  std::unique_ptr<ReplicaHost> host(new ReplicaHost(std::move(options)));
  const bool has_copies = host->keepers_.HasThisNode() || !host->options_.here.empty();
  if (host->Wanted().empty() || !has_copies) return host;
  if (Status opened = host->formation_.Open(); !opened.ok()) return opened;
  return host;
}

void ReplicaHost::Stop() {
  formation_.Stop();
  leaving_worker_.Stop();
  arriving_.BeginStop();
  if (formation_.opened_driver() != nullptr) driver().Stop();
  arriving_.Stop();
}

bool ReplicaHost::ReadCopy(uint32_t group, const core::ReadRequest& request, Done done) {
  if (options_.topics.rules()->ReplayOf(request.topic->name()) != ReplayKind::kDisk) return false;
  return groups() != nullptr && groups()->ReadCopy(group, request, std::move(done));
}

std::set<uint64_t> ReplicaHost::Wanted() const {
  std::set<uint64_t> wanted = rules_.Of(options_.topics.rules())->replicas;
  wanted.insert(options_.copies.begin(), options_.copies.end());
  wanted.insert(options_.here.begin(), options_.here.end());
  MutexLock lock(mutex_);
  if (options_.clock.Now() < prepared_until_) wanted.insert(prepared_.begin(), prepared_.end());
  return wanted;
}

Status ReplicaHost::Prepare(const store::TopicRules& next, bool hold) {
  const auto rules = std::make_shared<const store::TopicRules>(next);
  const std::set<uint64_t> wanted = WantedBy(next).replicas;
  if (!formation_.failure().ok()) {
    return FailedPrecondition(fmt::format("node {} cannot store replicas: {}", options_.node_id,
                                          MessageOf(formation_.failure())));
  }
  {
    MutexLock lock(mutex_);
    // The last Prepare has expired, so this call belongs to a new change.
    if (options_.clock.Now() >= prepared_until_) lacking_since_.reset();
    prepared_ = wanted;
    prepared_until_ = options_.clock.Now() + kPrepared;
  }
  leaving_.Prepare(rules);
  // A held shard is not served and never appears settled, so `hold` skips settled() below.
  const Status unfinished = Unavailable("it is still working on the change");
  if (keepers_.HasThisNode() && !formation_.Missing(wanted).empty()) {
    const Instant now = options_.clock.Now();
    if (!lacking_since_) lacking_since_ = now;
    if (now - *lacking_since_ < kFormPatience) return unfinished;
    lacking_since_.reset();
    return FailedPrecondition(
        fmt::format("node {} has not joined the shards that will store the topics; see belfry "
                    "cluster and each node's /readyz, and try again",
                    options_.node_id));
  }
  lacking_since_.reset();
  if (!hold) consumer_groups_saved_.reset();
  if (hold && !SaveConsumerGroupsFor(rules)) return unfinished;
  if (groups() == nullptr) return {};
  if (hold) return arriving_.Hold(rules) ? Status() : unfinished;
  const Status prepared = arriving_.Prepare(rules);
  return prepared.ok() && !settled() ? unfinished : prepared;
}

bool ReplicaHost::SaveConsumerGroupsFor(const PlacementCache::Rules& next) {
  core::GroupRequests* const consumer_groups = mesh_->node().groups;
  if (consumer_groups == nullptr) return true;
  if (consumer_groups_saved_ == nullptr)
    consumer_groups_saved_ = std::make_shared<std::atomic<bool>>(false);
  // Each call keeps the groups frozen for longer.
  consumer_groups->PrepareMove(
      [now = options_.topics.rules(), next](std::string_view topic) {
        return now->For(topic).settings.replicas != next->For(topic).settings.replicas;
      },
      /*next_node=*/"", [saved = consumer_groups_saved_] { *saved = true; });
  return *consumer_groups_saved_;
}

bool ReplicaHost::is_preparing() const {
  MutexLock lock(mutex_);
  return options_.clock.Now() < prepared_until_;
}

ReplicaCount ReplicaHost::ReplicasOf(std::string_view topic) const {
  if (core::Mutated(core::Mutant::kOneCopyWhileForming)) {
    return ReplicaCount::Decided(options_.topics.Find(topic).replicas);
  }
  return options_.settings.ReplicasOf(topic);
}

bool ReplicaHost::decided() const {
  return options_.settings.decided() || core::Mutated(core::Mutant::kOneCopyWhileForming);
}

void ReplicaHost::ConfirmLeadership(uint32_t group, std::function<void(bool)> done) {
  if (formation_.opened_driver() == nullptr) return done(false);
  driver().ConfirmLeadership(group, done);
}

std::string ReplicaHost::HomeOf(uint32_t place) const {
  if (place == ShardMap::kRestoredPlace) return options_.topics.rules()->run_time().restored_by;
  return keepers_.homes().get()->OwnerOf(place);
}

void ReplicaHost::ExpectArrivals() {
  if (keepers_.homes().get() == nullptr || expects_arrivals_.exchange(true)) return;
  for (uint32_t home = ShardMap::kGroups + 1; home <= ShardMap::kPlaces; ++home) {
    if (keepers_.homes().get()->OwnerOf(home) == options_.node_id) arriving_.Lead(home);
  }
}

// ---- membership

Status ReplicaHost::Join(cluster::Mesh& mesh) {
  mesh_ = &mesh;
  mesh.HearReplicasBy([this](std::string_view message) { Receive(message); });
  return formation_.Resume(mesh.membership(), options_.here);
}

void ReplicaHost::PostAnnouncement() {
  options_.post([this] { options_.announcer.AnnounceService(); });
}

void ReplicaHost::FillService(peer::v1::Service& service) const {
  uint64_t arrivals = 1;
  for (uint32_t home = ShardMap::kGroups + 1; home <= ShardMap::kPlaces; ++home) {
    arrivals += arriving_.times_served(home);
  }
  service.set_arrivals(arrivals);
  service.set_arriving(!arriving_.HasAllHomeLogs());
  if (formation_.opened_driver() == nullptr) return;
  service.set_replica_id(driver().self());
  service.set_replicas_outdated(driver().outdated());
  service.set_replicas_full(driver().full());
  service.set_replica_mark(driver().mark());
  service.set_replica_began(driver().began());
  members_.marks().FillService(service);
  formation_.FillService(service);
  for (std::string& node_id : ReachedStorageNodes(mesh_->membership().members(), *keepers_.map())) {
    service.add_reaches(std::move(node_id));
  }
  MutexLock lock(mutex_);
  for (const auto& [group, how] : leads_) {
    const ArrivingLogs::Served served = arriving_.served(group);
    const bool is_silent = served == ArrivingLogs::Served::kNot;
    peer::v1::LedGroup& led = is_silent ? *service.add_leads_silently() : *service.add_leads();
    led.set_group(group);
    led.set_term(how.term);
    if (is_silent) continue;
    led.set_unheard(how.unheard);
    led.set_served(arriving_.times_served(group));
    led.set_partly(served == ArrivingLogs::Served::kPartly);
    const RaftDriver::LeaderView view = ViewOf(group);
    led.mutable_lacking()->Assign(view.lacking.begin(), view.lacking.end());
    led.mutable_members()->Assign(view.members.begin(), view.members.end());
    led.set_members_as_of(view.as_of);
    led.set_stays(led_.uses_memory(group));
    led.set_settled(arriving_.settled(group));
  }
}

void ReplicaHost::Tick() {
  led_.RetryWaiting();
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    led_.former_leaders().Observe(member.service);
  }
  const bool has_groups = groups() != nullptr;
  if (has_groups) {
    members_.Reconcile(mesh_->membership(), driver());
  } else {
    members_.Observe(mesh_->membership());
  }
  const Instant now = options_.clock.Now();
  const bool is_due = now - reconciled_ >= kReconcileEvery;
  if (is_due || !has_groups) formation_.Reconcile(Wanted());
  if (!is_due) return;
  reconciled_ = now;
  if (!has_groups) return;
  ReconcileGroups();
  const std::tuple news(driver().full(), led_.groups_in_memory(), members_.marks().forgetful());
  if (std::exchange(announced_, news) != news) options_.announcer.AnnounceService();
  BalanceLeaders();
}

// ---- storage nodes

Status ReplicaHost::CheckStorageNodeChange(const std::vector<std::string>& next) const {
  const auto now = keepers_.map();
  const std::set<uint64_t> wanted = Wanted();
  // Only the storage nodes can judge the change.
  if (wanted.empty() || !keepers_.HasThisNode()) return {};
  if (groups() == nullptr) {
    if (now->nodes().size() < *wanted.rbegin() || formation_.WaitsForAbsentStorageNode()) return {};
    return Unavailable("the shards are not ready yet; see /readyz, and try again");
  }
  // Shards replace members one at a time, and drop no replica until the new ones are complete. But
  // a removed node may still have the only replica of a topic.
  const KnownGroups known = Known();
  const auto rules = rules_.Of(options_.topics.rules());
  for (const uint32_t group : Groups()) {
    const auto leaves = [&](const std::string& node_id) {
      return now->Has(node_id) && std::find(next.begin(), next.end(), node_id) == next.end();
    };
    const std::string home = HomeOf(leaves(HomeOf(group)) ? group : ShardMap::kRestoredPlace);
    if (!leaves(home)) continue;
    const auto found = known.find(group);
    if (found == known.end()) {
      return Unavailable("a shard has no leader: start its nodes with their disks, then try again");
    }
    if (IsSettled(found->second.led, *rules)) continue;
    return Unavailable(
        fmt::format("node {} may have the only replica of topics that are moving to other nodes: "
                    "start it with its disk or, if the disk is lost, start a node with its node.id "
                    "and an empty node.data_dir; then try again",
                    home));
  }
  return {};
}

bool ReplicaHost::GivesLogs(const KnownGroups& known) const {
  const auto rules = rules_.Of(options_.topics.rules());
  return std::any_of(known.begin(), known.end(), [&](const auto& group) {
    return keepers_.homes().get()->OwnerOf(group.first) == options_.node_id &&
           group.second.leader != options_.node_id && !IsSettled(group.second.led, *rules);
  });
}

void ReplicaHost::ReconcileGroups() {
  const KnownGroups known = Known();
  gives_logs_ = GivesLogs(known);
  const std::vector<uint32_t> groups = Groups();
  const auto keepers = keepers_.map();
  for (const uint32_t group : groups) {
    const auto found = known.find(group);
    if (found == known.end() || keepers_.HasThisNode(group)) continue;
    const peer::v1::LedGroup& led = found->second.led;
    driver().DropIfRemoved(group, {.term = led.term(),
                                   .members = {led.members().begin(), led.members().end()},
                                   .as_of = led.members_as_of()});
  }
  const bool agreed = options_.settings.agreed();
  const std::tuple now(keepers, agreed, groups);
  if (std::exchange(keepers_given_, now) == now) return;
  std::map<GroupId, std::vector<std::string>> by_group;
  for (const uint32_t group : groups) by_group[group] = keepers->KeepersOf(group);
  driver().SetKeepers(std::move(by_group), agreed);
}

std::map<std::string, cluster::CopiesStatus> ReplicaHost::copies() const {
  const KnownGroups known = Known();
  return CountReplicas(known, groups() == nullptr ? ShardsImpliedBy(known) : Groups(),
                       *keepers_.map(), *rules_.Of(options_.topics.rules()), members_.all());
}

std::string ReplicaHost::WaitingFor() {
  const bool is_ready = groups() != nullptr ? formation_.resumed() || settled()
                                            : Wanted().empty() || !keepers_.HasThisNode();
  if (is_ready || !formation_.problem().empty()) return "";
  const Instant now = options_.clock.Now();
  if (!waiting_since_) waiting_since_ = now;
  return now - *waiting_since_ < kFirstPatience ? "its initial replicas" : "";
}

std::string ReplicaHost::disk_problem() const {
  const RaftDriver* const opened = formation_.opened_driver();
  if (opened != nullptr && opened->outdated()) {
    return fmt::format(
        "{} is older than the data that this node acknowledged to other nodes, which continue "
        "without it; stop the node, move that directory aside, and restart it: it rebuilds its "
        "replicas from the other nodes",
        options_.directory);
  }
  if (opened != nullptr && opened->full()) {
    return fmt::format(
        "the disk that holds {} is full, and other nodes lead its topics; free some space",
        options_.directory);
  }
  return formation_.failure().ok() ? "" : formation_.problem();
}

std::string ReplicaHost::problem() const {
  if (std::string of_disk = disk_problem(); !of_disk.empty()) return of_disk;
  if (std::string waiting = arriving_.problem(); !waiting.empty()) return waiting;
  return formation_.problem();
}

std::string ReplicaHost::RenamedText(const std::string& node_id) const {
  const std::string name = members_.NewNameOf(node_id);
  if (name.empty()) return "";
  const std::string add =
      keepers_.map()->Has(name) ? "" : fmt::format("belfry cluster add {}, then ", name);
  return fmt::format(
      "its disk is in use by node {}: run {}belfry cluster remove {}, or set the node.id of {} "
      "back to {}",
      name, add, node_id, name, node_id);
}

// ---- leadership

void ReplicaHost::OnLeading(GroupId group, Term term, bool unheard) {
  if (term != 0) {
    led_.Conform(static_cast<uint32_t>(group), store::TopicScope::All(), /*may_end=*/false);
    led_.SetDoubt(group, false);
    led_.former_leaders().OnLeading(group, term, options_.topics.memory());
    // Another node may have led in between, so the in-memory logs are stale.
    led_.ForgetMemory(group);
  }
  {
    MutexLock lock(mutex_);
    if (term != 0) {
      leads_[group] = {term, unheard};
    } else {
      leads_.erase(group);
    }
  }
  if (term != 0) {
    arriving_.Lead(group);
    PostAnnouncement();
  } else {
    arriving_.Depose(group);
    led_.ForgetMemory(group);
  }
}

void ReplicaHost::OnLeadershipCertain(GroupId group, bool sure) {
  led_.SetDoubt(group, !sure);
  // Persistent topics are safe regardless: each write needs a quorum.
  if (!led_.uses_memory(group)) return;
  // Depose even when leadership is confirmed. Lead then raises times_served, which makes peers
  // resend the requests that were refused in the meantime.
  arriving_.Depose(group);
  if (sure) arriving_.Lead(group);
}

std::string ReplicaHost::NameOf(uint32_t place) const {
  if (ShardMap::IsHome(place)) return fmt::format("node {}", HomeOf(place));
  return fmt::format("the shards with {} replicas", ShardMap::ReplicasOf(place));
}

ReplicaStore* ReplicaHost::FindReplica(uint32_t group) const {
  return formation_.opened_driver() == nullptr ? nullptr : driver().Find(group);
}

void ReplicaHost::Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) {
  const peer::v1::LeavingLogs none;
  if (ShardMap::IsHome(place)) {
    const std::string home = HomeOf(place);
    // The node that restored the backup is also the bucket's home, so it has already been asked, or
    // is the destination itself.
    if (place == ShardMap::kRestoredPlace && home == HomeOf(question.group())) return done(&none);
    // A home is removed only after its last log has moved (CheckStorageNodeChange).
    if (!keepers_.map()->Has(home)) return done(&none);
    const std::string renamed = members_.NewNameOf(home);
    return AskNode(renamed.empty() ? home : renamed, question, done);
  }
  options_.post([this, place, question, done] {
    peer::v1::Service own;
    FillService(own);
    const std::string leader = LeaderOf(place, mesh_->membership(), own);
    if (leader.empty()) return done(nullptr);
    AskNode(leader, question, done);
  });
}

void ReplicaHost::AskNode(const std::string& node_id, const peer::v1::LookLeaving& question,
                          const Answered& done) {
  if (node_id == options_.node_id) {
    return leaving_worker_.Post([this, question, done] {
      const peer::v1::LeavingLogs logs = leaving_.Answer(question);
      done(&logs);
    });
  }
  options_.post([this, node_id, question, done] {
    peer::v1::LookQuestion asked;
    *asked.mutable_leaving() = question;
    mesh_->Look(node_id, std::move(asked), [done](const peer::v1::LookAnswer* answer) {
      done(answer != nullptr && answer->has_leaving() ? &answer->leaving() : nullptr);
    });
  });
}

void ReplicaHost::OnServed(uint32_t place) {
  if (ShardMap::IsHome(place)) led_.OnArrived();
  options_.post([this] {
    led_.RetryWaiting();
    options_.announcer.AnnounceService();
  });
}

void ReplicaHost::AnswerLeaving(const peer::v1::LookLeaving& question, cluster::Mesh::Reply reply) {
  leaving_worker_.Post([this, question, reply = std::move(reply)] {
    peer::v1::LookAnswer answer;
    *answer.mutable_leaving() = leaving_.Answer(question);
    options_.post([reply, answer = std::move(answer)] { reply(answer); });
  });
}

void ReplicaHost::OnMembers(GroupId group, const RaftDriver::LeaderView& view) {
  {
    MutexLock lock(mutex_);
    views_[group] = view;
  }
  PostAnnouncement();
}

RaftDriver::LeaderView ReplicaHost::ViewOf(uint32_t group) const {
  const auto led = leads_.find(group);
  const auto known = views_.find(group);
  if (led != leads_.end() && known != views_.end() && known->second.term == led->second.term) {
    return known->second;
  }
  // No view has been reported in this term yet, so assume that all other nodes lag.
  std::vector<std::string> others = keepers_.map()->KeepersOf(group);
  std::erase(others, options_.node_id);
  return {.lacking = std::move(others)};
}

void ReplicaHost::ForEachLed(const std::function<void(const store::TopicStore&)>& visit) const {
  for (const uint32_t group : Groups()) {
    if (const auto log = LedLog(group)) visit(*log);
  }
}

uint64_t ReplicaHost::Served() const {
  const auto rules = options_.topics.rules();
  uint64_t shards = arriving_.HasAllHomeLogs() ? 1 : 0;
  for (const uint32_t group : Groups()) {
    if (!arriving_.IsSettled(group, rules) || LedLog(group) == nullptr) continue;
    shards |= uint64_t{1} << group;
  }
  return shards;
}

void ReplicaHost::ConfirmLed(uint64_t shards, std::function<void(uint64_t)> done) {
  if (shards == 0) return done(0);
  struct Answers {
    int missing;
    uint64_t led;
    std::function<void(uint64_t)> done;
  };
  const auto answers =
      std::make_shared<Answers>(Answers{std::popcount(shards), 0, std::move(done)});
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    const uint64_t bit = uint64_t{1} << group;
    if ((shards & bit) == 0) continue;
    ConfirmLeadership(group, [post = options_.post, answers, bit](bool leads) {
      post([answers, led = leads ? bit : 0] {
        answers->led |= led;
        if (--answers->missing == 0) std::exchange(answers->done, nullptr)(answers->led);
      });
    });
  }
}

void ReplicaHost::Conform(const store::TopicScope& scope) {
  if (!HomeOf(ShardMap::kRestoredPlace).empty()) ExpectArrivals();
  for (const uint32_t group : Groups()) led_.Conform(group, scope, /*may_end=*/true);
  led_.ForgetMemory(scope, [this](std::string_view topic) {
    return keepers_.homes().OwnerOf(topic) == options_.node_id;
  });
  arriving_.OnNewSettings();
}

bool ReplicaHost::settled() const {
  if (groups() == nullptr) return true;
  const KnownGroups known = Known();
  const std::vector<uint32_t> all = Groups();
  const auto wanted = rules_.Of(options_.topics.rules());
  const auto& members = mesh_->membership().members();
  const bool arriving = std::any_of(members.begin(), members.end(), [](const auto& member) {
    return !member.second.left && member.second.service.arriving();
  });
  if (arriving || !arriving_.HasAllHomeLogs()) return false;
  return std::all_of(all.begin(), all.end(), [&](uint32_t id) {
    const auto group = known.find(id);
    // A shard is not settled if its leader is gone or does not have these settings yet.
    return group != known.end() && IsSettled(group->second.led, *wanted);
  });
}

KnownGroups ReplicaHost::Known() const {
  peer::v1::Service own;
  FillService(own);
  return GroupsOf(mesh_->membership(), own);
}

bool ReplicaHost::leads_any() const {
  MutexLock lock(mutex_);
  return !leads_.empty();
}

void ReplicaHost::BalanceLeaders() {
  std::vector<LeaderBalancer::Led> led;
  {
    MutexLock lock(mutex_);
    for (const auto& [group, how] : leads_) {
      led.push_back({.group = group, .lacking = ViewOf(group).lacking});
    }
  }
  for (LeaderBalancer::Led& each : led) each.uses_memory = led_.uses_memory(each.group);
  const bool is_full = groups() != nullptr && groups()->full();
  const MembersByNode nodes = members_.all();
  for (const auto& [group, node_id] : balancer_.Plan(
           led, mesh_->membership().members(), *keepers_.map(), is_full, options_.clock.Now())) {
    if (nodes.contains(node_id)) transfers_.Begin(group, node_id, options_.clock.Now());
  }
}

void ReplicaHost::SaveConsumerGroups(uint32_t group, const std::string& node_id,
                                     std::function<void()> done) {
  core::GroupRequests* const consumer_groups = mesh_->node().groups;
  if (consumer_groups == nullptr) return done();
  consumer_groups->PrepareMove(
      [group, rules = options_.topics.rules()](std::string_view topic) {
        return ShardMap::PlaceOf(topic, rules->For(topic).settings.replicas) == group;
      },
      node_id, [post = options_.post, done = std::move(done)] { post(done); });
}

void ReplicaHost::PauseAppends(uint32_t group, Duration time) { arriving_.Pause(group, time); }

bool ReplicaHost::HasAppendsInFlight(uint32_t group) const {
  const auto log = LedLog(group);
  return log != nullptr && log->stats().under_way_bytes != 0;
}

void ReplicaHost::AwaitPeers(std::function<void()> done) {
  // Posted, so that the announcement of the pause and the last commits go first.
  options_.post([this, done = std::move(done)] {
    const auto on_answer = [post = options_.post, done, missing = std::make_shared<int>(2)] {
      if (--*missing == 0) post(done);
    };
    // The question follows the announcement on each connection.
    mesh_->AskCounts(on_answer);
    mesh_->AskArrival(on_answer);
  });
}

void ReplicaHost::Transfer(uint32_t group, const std::string& node_id) {
  const MembersByNode nodes = members_.all();
  if (const auto node = nodes.find(node_id); node != nodes.end())
    driver().HandOver(group, node->second);
}

bool ReplicaHost::Leads(uint32_t group) const {
  MutexLock lock(mutex_);
  return leads_.contains(group);
}

void ReplicaHost::StepDown() {
  balancer_.Resign();
  BalanceLeaders();
}

// ---- messages

void ReplicaHost::Send(GroupId group, MemberId to, std::string_view message) {
  const std::string node_id = members_.NodeOf(to);
  if (node_id.empty()) return;
  // The empty task wakes reactor 0, whose turn ends with EndTurn.
  if (outbox_.Add(node_id, group, driver().self(), message)) options_.post([] {});
}

void ReplicaHost::Receive(std::string_view message) {
  peer::v1::ReplicaMessage heard;
  if (groups() == nullptr ||
      !heard.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return;
  }
  // A member that has forgotten its votes could cause two leaders or lost messages.
  if (!members_.Trusts(heard.from())) return;
  groups()->Receive(heard.group(), heard.from(), std::move(*heard.mutable_message()));
}

}  // namespace belfry::replicas
