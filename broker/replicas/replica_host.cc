// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/replica_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace belfry::replicas {
namespace {

// The members that the groups for so many copies were made of (group_members.h). One without a
// number is that of the first groups.
std::string MembersNote(uint64_t replicas) { return fmt::format("members {}", replicas); }
constexpr std::string_view kFirstMembersNote = "members";
constexpr std::string_view kMarksNote = "marks";
// So long a node that starts waits until its first groups are on the disk and have leaders.
constexpr Duration kFirstPatience = std::chrono::seconds(10);
constexpr Duration kReconcileEvery = std::chrono::milliseconds(200);
// A change that is being prepared asks more often than that.
constexpr Duration kPrepared = std::chrono::seconds(2);
// So long it waits for groups, and so long they wait after they could not begin.
constexpr Duration kFormPatience = std::chrono::seconds(30);
constexpr Duration kFormAgain = std::chrono::seconds(5);

std::vector<std::string> NodesOf(const std::map<std::string, uint64_t>& members) {
  std::vector<std::string> nodes;
  for (const auto& [node_id, member] : members) nodes.push_back(node_id);
  return nodes;
}

}  // namespace

ReplicaHost::ReplicaHost(Options options)
    : options_(std::move(options)),
      homes_(options_.homes),
      keepers_(std::make_shared<const ShardMap>(options_.keepers.empty() ? options_.homes
                                                                         : options_.keepers)),
      keepers_changed_(!options_.keepers.empty()),
      leaving_(*this, options_.topics),
      arriving_(*this, options_.topics, options_.clock, options_.log),
      led_(*this, options_.topics, arriving_, options_.listener, options_.clock, options_.log),
      balancer_(options_.node_id),
      marks_(options_.log) {
  arriving_.Start();
}

StatusOr<std::unique_ptr<ReplicaHost>> ReplicaHost::Open(Options options) {
  std::unique_ptr<ReplicaHost> host(new ReplicaHost(std::move(options)));
  if (host->Wanted().empty() || !(host->Keeps() || !host->options_.here.empty())) return host;
  if (Status opened = host->OpenDriver(); !opened.ok()) return opened;
  return host;
}

Status ReplicaHost::OpenDriver() {
  auto driver = GroupDriver::Open({.directory = options_.directory,
                                   .disk = options_.disk,
                                   .owner = *this,
                                   .listener = options_.listener,
                                   .clock = options_.clock,
                                   .log = options_.log});
  if (!driver.ok()) return driver.status();
  driver_ = *std::move(driver);
  open_ = true;
  return {};
}

void ReplicaHost::Stop() {
  forming_worker_.Stop();
  leaving_worker_.Stop();
  arriving_.BeginStop();
  if (driver_ != nullptr) driver_->Stop();
  arriving_.Stop();
}

bool ReplicaHost::ReadCopy(uint32_t group, const core::ReadRequest& request,
                           std::function<void(std::optional<core::ReadAnswer>)> done) {
  GroupDriver* const groups = groups_;
  if (options_.topics.rules()->ReplayOf(request.topic->name()) != ReplayKind::kDisk) return false;
  return groups != nullptr && groups->ReadCopy(group, request, std::move(done));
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
  {
    MutexLock lock(mutex_);
    if (!failure_.ok()) {
      return FailedPrecondition(fmt::format("node {} cannot keep copies of topics: {}",
                                            options_.node_id, MessageOf(failure_)));
    }
    // It is not the same change any more.
    if (options_.clock.Now() >= prepared_until_) lacking_since_.reset();
    prepared_ = wanted;
    prepared_until_ = options_.clock.Now() + kPrepared;
  }
  leaving_.Prepare(rules);
  // Groups that are held are not settled before they go on.
  const Status unfinished = Unavailable("it is still working on the change");
  if (Keeps() && !Lacking(wanted).empty()) {
    const Instant now = options_.clock.Now();
    if (!lacking_since_) lacking_since_ = now;
    if (now - *lacking_since_ < kFormPatience) return unfinished;
    lacking_since_.reset();
    return FailedPrecondition(
        fmt::format("node {} has not joined the groups of nodes that will keep the topics; see "
                    "belfry cluster and the /readyz of each node, and try again",
                    options_.node_id));
  }
  lacking_since_.reset();
  if (groups_ == nullptr) return {};
  if (hold) return arriving_.Hold(rules) ? Status() : unfinished;
  const Status prepared = arriving_.Prepare(rules);
  return prepared.ok() && !settled() ? unfinished : prepared;
}

std::vector<uint32_t> ReplicaHost::Groups() const {
  if (!open_) return {};
  const std::vector<GroupId> groups = driver_->groups();
  return {groups.begin(), groups.end()};
}

std::set<uint64_t> ReplicaHost::Lacking(std::set<uint64_t> wanted) const {
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    for (const auto& node : member.service.replica_nodes()) wanted.insert(node.replicas());
  }
  // What builds before this one say is of no number.
  wanted.erase(0);
  for (const uint32_t group : Groups()) wanted.erase(ShardMap::ReplicasOf(group));
  return wanted;
}

Status ReplicaHost::Start(const Formed& formed) {
  const auto now = keepers();
  std::vector<GroupDriver::Group> groups;
  for (const auto& [replicas, members] : formed) {
    // The members that each group began with. Other nodes may keep it now.
    const ShardMap first(NodesOf(members));
    for (uint32_t id = 1; id <= ShardMap::kGroups; ++id) {
      if (ShardMap::ReplicasOf(id) != replicas) continue;
      GroupDriver::Group group{.id = id, .members = {}, .keepers = now->KeepersOf(id)};
      for (const std::string& node_id : first.MembersOf(id)) {
        group.members.push_back({.node = node_id, .id = members.at(node_id)});
      }
      groups.push_back(std::move(group));
    }
  }
  {
    MutexLock lock(mutex_);
    for (const auto& [replicas, members] : formed) {
      formed_[replicas] = members;
      for (const auto& [node_id, member] : members) nodes_.Remember(node_id, member);
    }
    nodes_.Meet(options_.node_id, driver_->self());
  }
  if (Status started = driver_->Start(groups); !started.ok()) return started;
  if (groups_.exchange(driver_.get()) != nullptr) return {};
  // From now on these may have logs of what this node keeps alone.
  for (uint32_t home = ShardMap::kGroups + 1; home <= ShardMap::kPlaces; ++home) {
    if (homes_.get()->OwnerOf(home) == options_.node_id) arriving_.Lead(home);
  }
  return {};
}

// ---- which nodes

Status ReplicaHost::Join(cluster::Mesh& mesh, std::function<void()> on_service) {
  mesh_ = &mesh;
  on_service_ = std::move(on_service);
  mesh.HearReplicasBy([this](std::string_view message) { Receive(message); });
  if (!open_) return {};
  marks_.Load(driver_->Note(kMarksNote));
  // It has lost the settings, and gets to know its groups from others again.
  if (homes_.get() == nullptr) return {};
  Formed formed;
  for (const uint64_t replicas : {3, 5}) {
    std::string note = driver_->Note(MembersNote(replicas));
    if (note.empty() && options_.here.contains(replicas)) note = driver_->Note(kFirstMembersNote);
    Members members;
    for (const auto& member : ReadGroupMembers(note)) {
      members.emplace(member.node, member.id);
    }
    if (members.empty()) continue;
    if (!keepers_changed_ && NodesOf(members) != homes_.get()->nodes()) {
      return FailedPrecondition(
          fmt::format("the copies of topics in {} belong to the nodes {}, but cluster.nodes has "
                      "other names; restore those names",
                      options_.directory, fmt::join(NodesOf(members), ", ")));
    }
    formed.emplace(replicas, std::move(members));
  }
  had_groups_ = !formed.empty();
  return had_groups_ ? Start(formed) : Status();
}

void ReplicaHost::FillService(peer::v1::Service& service) const {
  uint64_t arrivals = 1;
  for (uint32_t home = ShardMap::kGroups + 1; home <= ShardMap::kPlaces; ++home) {
    arrivals += arriving_.times_served(home);
  }
  service.set_arrivals(arrivals);
  service.set_arriving(!arriving_.HasAllAlone());
  if (!open_) return;
  service.set_replica_id(driver_->self());
  service.set_replicas_outdated(driver_->outdated());
  service.set_replicas_full(driver_->full());
  service.set_replica_mark(driver_->mark());
  service.set_replica_began(driver_->began());
  marks_.FillService(service);
  for (std::string& node_id : ReachedKeepers(mesh_->membership().members(), *keepers())) {
    service.add_reaches(std::move(node_id));
  }
  MutexLock lock(mutex_);
  for (const auto& [replicas, members] : formed_) {
    for (const auto& [node_id, member] : members) {
      peer::v1::ReplicaNode& node = *service.add_replica_nodes();
      node.set_node_id(node_id);
      node.set_replica_id(member);
      node.set_replicas(static_cast<uint32_t>(replicas));
    }
  }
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
    const GroupDriver::LeaderView view = ViewOf(group);
    led.mutable_lacking()->Assign(view.lacking.begin(), view.lacking.end());
    led.mutable_members()->Assign(view.members.begin(), view.members.end());
    led.set_members_as_of(view.as_of);
    led.set_stays(led_.uses_memory(group));
    led.set_settled(arriving_.settled(group));
  }
}

void ReplicaHost::Tick() {
  led_.RetryWaiting();
  if (groups_ == nullptr) {
    CountCopiesOfOthers();
    return Form();
  }
  MeetNodes();
  if (const Instant now = options_.clock.Now(); now - reconciled_ >= kReconcileEvery) {
    reconciled_ = now;
    Form();
    ReconcileGroups();
    const std::tuple news(driver_->full(), led_.groups_in_memory(), marks_.forgetful());
    if (std::exchange(announced_, news) != news) on_service_();
    BalanceLeaders();
  }
}

std::optional<ReplicaHost::Members> ReplicaHost::FindMembers(uint64_t replicas) {
  {
    MutexLock lock(mutex_);
    const auto decided = formed_.find(replicas);
    if (decided != formed_.end()) return decided->second;
  }
  const auto keepers = this->keepers();
  Members made;
  Members all = {{options_.node_id, driver_->self()}};
  for (const auto& [node_id, member] : mesh_->membership().members()) {
    for (const peer::v1::ReplicaNode& node : member.service.replica_nodes()) {
      // With another number for this node if it has lost its directory since.
      const bool is_of_them = node.replicas() == replicas || node.replicas() == 0;
      if (is_of_them) made.emplace(node.node_id(), node.replica_id());
    }
    const uint64_t id = member.service.replica_id();
    if (id != 0 && member.dialled && !member.left) all.emplace(node_id, id);
  }
  if (!made.empty()) return made;
  std::string missing;
  for (const std::string& node_id : keepers->nodes()) {
    if (!all.contains(node_id)) missing.append(missing.empty() ? "" : ", ").append(node_id);
  }
  std::string problem = MessageOf(EnoughNodes(replicas, keepers->nodes().size()));
  if (problem.empty() && !missing.empty()) {
    problem = fmt::format(
        "topics with copies wait until all nodes that keep them have joined for the first time; "
        "missing: {}",
        missing);
  }
  if (!problem.empty()) {
    MutexLock lock(mutex_);
    problem_ = std::move(problem);
    return std::nullopt;
  }
  // One node decides, for all have to begin with the same members.
  if (keepers->nodes().front() != options_.node_id) return std::nullopt;
  std::erase_if(all, [&keepers](const auto& node) { return !keepers->Has(node.first); });
  return all;
}

// ---- who keeps them

std::shared_ptr<const ShardMap> ReplicaHost::keepers() const {
  MutexLock lock(keepers_mutex_);
  return keepers_;
}

bool ReplicaHost::Keeps() const { return keepers()->Has(options_.node_id); }

bool ReplicaHost::Keeps(uint32_t group) const {
  const std::vector<std::string> nodes = keepers()->KeepersOf(group);
  return std::find(nodes.begin(), nodes.end(), options_.node_id) != nodes.end();
}

void ReplicaHost::SetHomes(const std::vector<std::string>& nodes) {
  if (nodes.empty() || homes_.get() != nullptr) return;
  homes_.Decide(nodes);
  MutexLock lock(keepers_mutex_);
  if (!keepers_changed_) keepers_ = std::make_shared<const ShardMap>(nodes);
}

void ReplicaHost::SetKeepers(const std::vector<std::string>& nodes) {
  auto next = std::make_shared<const ShardMap>(nodes);
  MutexLock lock(keepers_mutex_);
  if (keepers_->nodes() == next->nodes()) return;
  keepers_ = std::move(next);
  keepers_changed_ = true;
}

bool ReplicaHost::LacksFirstNodes() const {
  {
    MutexLock lock(mutex_);
    if (!formed_.empty()) return false;
  }
  const auto& members = mesh_->membership().members();
  const bool others_have_copies = std::any_of(members.begin(), members.end(), [](const auto& node) {
    return !node.second.service.replica_nodes().empty();
  });
  if (others_have_copies) return false;
  const auto keepers = this->keepers();
  return std::any_of(keepers->nodes().begin(), keepers->nodes().end(), [&](const auto& node_id) {
    const auto found = members.find(node_id);
    return node_id != options_.node_id && (found == members.end() || !found->second.dialled);
  });
}

Status ReplicaHost::MayMove(const std::vector<std::string>& next) const {
  const auto now = keepers();
  const std::set<uint64_t> wanted = Wanted();
  // Those that have copies know.
  if (wanted.empty() || !Keeps()) return {};
  if (groups_ == nullptr) {
    if (now->nodes().size() < *wanted.rbegin() || LacksFirstNodes()) return {};
    return Unavailable(
        "the groups of nodes that keep copies are not ready yet; see /readyz, and try again");
  }
  // Groups change their members one by one, and give no copy up before the new ones are complete.
  // But a node that is removed may still have the only copy of a topic.
  const KnownGroups known = Known();
  const auto rules = rules_.Of(options_.topics.rules());
  for (const uint32_t group : Groups()) {
    const std::string& home = homes_.get()->OwnerOf(group);
    if (!now->Has(home) || std::find(next.begin(), next.end(), home) != next.end()) continue;
    const auto found = known.find(group);
    if (found == known.end()) {
      return Unavailable(
          "a group of nodes that keeps copies of topics has no leader: start its nodes with their "
          "disks, then try again");
    }
    if (IsSettled(found->second.led, *rules)) continue;
    return Unavailable(fmt::format(
        "node {} may have the only copy of topics that are moving to other nodes: start it with "
        "its disk, or, if that is lost, start a node with its node.id and an empty node.data_dir; "
        "then try again",
        home));
  }
  return {};
}

bool ReplicaHost::GivesLogs(const KnownGroups& known) const {
  const auto rules = rules_.Of(options_.topics.rules());
  return std::any_of(known.begin(), known.end(), [&](const auto& group) {
    return homes_.get()->OwnerOf(group.first) == options_.node_id &&
           group.second.leader != options_.node_id && !IsSettled(group.second.led, *rules);
  });
}

void ReplicaHost::ReconcileGroups() {
  const KnownGroups known = Known();
  gives_logs_ = GivesLogs(known);
  const std::vector<uint32_t> groups = Groups();
  const auto keepers = this->keepers();
  Members nodes;
  {
    MutexLock lock(mutex_);
    nodes = nodes_.all();
  }
  copies_ = CopiesOf(known, groups, *keepers, *rules_.Of(options_.topics.rules()), nodes);
  for (const uint32_t group : groups) {
    const auto found = known.find(group);
    if (found == known.end() || Keeps(group)) continue;
    const peer::v1::LedGroup& led = found->second.led;
    driver_->DropIfRemoved(group, {.term = led.term(),
                                   .members = {led.members().begin(), led.members().end()},
                                   .as_of = led.members_as_of()});
  }
  const bool agreed = options_.settings.agreed();
  const std::tuple now(keepers, agreed, groups);
  if (std::exchange(keepers_given_, now) == now) return;
  std::map<GroupId, std::vector<std::string>> by_group;
  for (const uint32_t group : groups) by_group[group] = keepers->KeepersOf(group);
  driver_->SetKeepers(std::move(by_group), agreed);
}

void ReplicaHost::CountCopiesOfOthers() {
  const Instant now = options_.clock.Now();
  if (now - reconciled_ < kReconcileEvery) return;
  reconciled_ = now;
  const KnownGroups known = Known();
  std::vector<uint32_t> groups;
  for (const auto& [group, leader] : known) groups.push_back(group);
  Members nodes;
  {
    MutexLock lock(mutex_);
    for (const auto& [node_id, node] : mesh_->membership().members()) {
      if (node.service.replica_id() == 0 || !node.connected() || node.left) continue;
      nodes_.Meet(node_id, node.service.replica_id());
    }
    nodes = nodes_.all();
  }
  copies_ = CopiesOf(known, groups, *keepers(), *rules_.Of(options_.topics.rules()), nodes);
}

void ReplicaHost::MeetNodes() {
  std::vector<std::string> back;
  Members there = {{options_.node_id, driver_->self()}};
  trusted_.clear();
  {
    MutexLock lock(mutex_);
    for (const auto& [node_id, node] : mesh_->membership().members()) {
      const uint64_t member = node.service.replica_id();
      if (member == 0 || !node.connected() || node.left) continue;
      for (const peer::v1::ReplicaMark& own : node.service.remembers()) {
        const bool is_this = own.replica_id() == driver_->self();
        if (is_this && own.mark() >= driver_->began()) driver_->Outdate();
      }
      if (!marks_.Meet(node)) continue;
      trusted_.insert(member);
      if (!node.dialled) continue;
      nodes_.Meet(node_id, member);
      if (node.service.replicas_outdated()) continue;
      there.emplace(node_id, member);
      const auto met = met_.find(node_id);
      if (met != met_.end() && met->second != member) back.push_back(node_id);
    }
  }
  if (marks_.TakeChanged()) driver_->KeepNote(std::string(kMarksNote), marks_.text());
  for (const std::string& node_id : back) {
    options_.log.Info(
        "a node has returned with different copies of topics and gets the missing messages",
        {{"node", node_id}});
  }
  if (there == present_) return;
  present_ = there;
  for (const auto& [node_id, member] : there) met_[node_id] = member;
  driver_->Meet(std::move(there));
}

void ReplicaHost::Form() {
  if (forming_ || options_.clock.Now() < form_after_) return;
  {
    MutexLock lock(mutex_);
    problem_.clear();
  }
  if (!Keeps()) return;
  const std::set<uint64_t> lacking = Lacking(Wanted());
  if (lacking.empty()) return;
  if (!open_) {
    forming_ = true;
    return forming_worker_.Post([this] {
      const Status opened = OpenDriver();
      if (!opened.ok()) return NoCopies(opened);
      options_.reactor.Post([this] {
        forming_ = false;
        on_service_();
      });
    });
  }
  // Those that others have at once, for logs may be on their way between them.
  Formed formed;
  for (const uint64_t replicas : lacking) {
    if (auto members = FindMembers(replicas)) formed.emplace(replicas, *std::move(members));
  }
  // Another node may know of others that are to keep them.
  if (formed.empty() || !agreed()) return;
  forming_ = true;
  {
    MutexLock lock(mutex_);
    formed_.insert(formed.begin(), formed.end());
  }
  // Before others hear of later settings of this node.
  on_service_();
  forming_worker_.Post([this, formed] {
    for (const auto& [replicas, members] : formed) {
      GroupMembers made;
      for (const auto& [node_id, member] : members) made.push_back({.node = node_id, .id = member});
      driver_->KeepNote(MembersNote(replicas), TextOf(made));
    }
    if (Status started = Start(formed); !started.ok()) return NoCopies(started);
    for (const auto& [replicas, members] : formed) {
      options_.log.Info("keeps copies of replicated topics",
                        {{"copies", replicas}, {"nodes", members.size()}});
    }
    options_.reactor.Post([this] {
      forming_ = false;
      on_service_();
    });
  });
}

void ReplicaHost::NoCopies(const Status& why) {
  const bool has_others = groups_ != nullptr;
  options_.log.Error(has_others ? "no copies here of topics that ask for another number"
                                : "no copies of replicated topics here",
                     {{"why", MessageOf(why)}});
  {
    MutexLock lock(mutex_);
    problem_ = MessageOf(why);
    if (!has_others) failure_ = why;
  }
  if (!has_others) return;
  options_.reactor.Post([this] {
    forming_ = false;
    form_after_ = options_.clock.Now() + kFormAgain;
  });
}

std::string ReplicaHost::WaitingFor() {
  const bool are_there = groups_ != nullptr;
  if (are_there ? had_groups_ || settled() : Wanted().empty() || !Keeps()) return "";
  MutexLock lock(mutex_);
  if (!problem_.empty()) return "";
  const Instant now = options_.clock.Now();
  if (!waiting_since_) waiting_since_ = now;
  return now - *waiting_since_ < kFirstPatience ? "its first copies of topics" : "";
}

std::string ReplicaHost::problem() const {
  if (open_ && driver_->outdated()) {
    return fmt::format(
        "{} is older than the data that this node had confirmed to other nodes, which continue "
        "without it; stop the node, move that directory away, and start it again: it gets new "
        "copies from the others",
        options_.directory);
  }
  if (open_ && driver_->full()) {
    return fmt::format("the disk with {} is full, and other nodes lead its topics; free some space",
                       options_.directory);
  }
  if (std::string waiting = arriving_.problem(); !waiting.empty()) return waiting;
  MutexLock lock(mutex_);
  return problem_;
}

std::string ReplicaHost::RenamedText(const std::string& node_id) const {
  std::string name;
  {
    MutexLock lock(mutex_);
    name = nodes_.NewNameOf(node_id);
  }
  if (name.empty()) return "";
  const std::string add =
      keepers()->Has(name) ? "" : fmt::format("belfry cluster add {}, then ", name);
  return fmt::format(
      "its disk is in use by node {}: run {}belfry cluster remove {}, or set the node.id of {} to "
      "{} again",
      name, add, node_id, name, node_id);
}

// ---- who leads

void ReplicaHost::OnLeading(GroupId group, Term term, bool unheard) {
  if (term != 0) {
    led_.Conform(*driver_->Find(group), /*may_end=*/false);
    led_.SetDoubt(group, false);
    // Another node has led since then.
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
    options_.reactor.Post(on_service_);
  } else {
    arriving_.Depose(group);
    led_.ForgetMemory(group);
  }
}

void ReplicaHost::OnSure(GroupId group, bool sure) {
  led_.SetDoubt(group, !sure);
  // What is on disk needs a majority for each message anyway.
  if (!led_.uses_memory(group)) return;
  // In this order also when it is sure again: what was refused meanwhile is asked for once more.
  arriving_.Depose(group);
  if (sure) arriving_.Lead(group);
}

std::string ReplicaHost::NameOf(uint32_t place) const {
  if (ShardMap::IsHome(place)) return fmt::format("node {}", homes_.get()->OwnerOf(place));
  return fmt::format("the nodes with {} copies", ShardMap::ReplicasOf(place));
}

GroupLog* ReplicaHost::CopyOf(uint32_t group) const {
  return open_ ? driver_->Find(group) : nullptr;
}

std::shared_ptr<store::TopicStore> ReplicaHost::LedLog(uint32_t group) const {
  const GroupLog* const log = CopyOf(group);
  return log == nullptr ? nullptr : log->led();
}

void ReplicaHost::Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) {
  const peer::v1::LeavingLogs none;
  if (ShardMap::IsHome(place)) {
    const std::string& home = homes_.get()->OwnerOf(place);
    // Before it was removed, the last log had left it.
    if (!keepers()->Has(home)) return done(&none);
    std::string renamed;
    {
      MutexLock lock(mutex_);
      renamed = nodes_.NewNameOf(home);
    }
    return AskNode(renamed.empty() ? home : renamed, question, done);
  }
  options_.reactor.Post([this, place, question, done] {
    peer::v1::Service own;
    FillService(own);
    const std::string leader = LeaderOf(place, mesh_->membership(), own);
    if (leader.empty()) return done(nullptr);
    const auto& members = mesh_->membership().members();
    const auto member = members.find(leader);
    // No setting has taken a log from a group while nodes ran that release.
    if (member != members.end() && member->second.service.arrivals() == 0) {
      const peer::v1::LeavingLogs nothing;
      return done(&nothing);
    }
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
  options_.reactor.Post([this, node_id, question, done] {
    peer::v1::LookQuestion asked;
    *asked.mutable_leaving() = question;
    mesh_->Look(node_id, std::move(asked), [done](const peer::v1::LookAnswer* answer) {
      done(answer != nullptr && answer->has_leaving() ? &answer->leaving() : nullptr);
    });
  });
}

void ReplicaHost::OnServed(uint32_t place) {
  if (ShardMap::IsHome(place)) led_.OnArrived();
  options_.reactor.Post([this] {
    led_.RetryWaiting();
    on_service_();
  });
}

void ReplicaHost::AnswerLeaving(const peer::v1::LookLeaving& question, cluster::Mesh::Reply reply) {
  leaving_worker_.Post([this, question, reply = std::move(reply)] {
    peer::v1::LookAnswer answer;
    *answer.mutable_leaving() = leaving_.Answer(question);
    options_.reactor.Post([reply, answer = std::move(answer)] { reply(answer); });
  });
}

void ReplicaHost::OnMembers(GroupId group, const GroupDriver::LeaderView& view) {
  {
    MutexLock lock(mutex_);
    views_[group] = view;
  }
  options_.reactor.Post(on_service_);
}

GroupDriver::LeaderView ReplicaHost::ViewOf(uint32_t group) const {
  const auto led = leads_.find(group);
  const auto known = views_.find(group);
  if (led != leads_.end() && known != views_.end() && known->second.term == led->second.term) {
    return known->second;
  }
  // It has just begun to lead.
  std::vector<std::string> others = keepers()->KeepersOf(group);
  std::erase(others, options_.node_id);
  return {.lacking = std::move(others)};
}

std::vector<store::TopicStore*> ReplicaHost::LedLogs() const {
  std::vector<store::TopicStore*> led;
  for (const uint32_t group : Groups()) {
    if (GroupLog* const log = led_.LedLog(group)) led.push_back(log);
  }
  return led;
}

void ReplicaHost::Conform() {
  for (store::TopicStore* const log : LedLogs()) led_.Conform(*log, /*may_end=*/true);
  led_.ForgetMemory(
      [this](std::string_view topic) { return homes_.OwnerOf(topic) == options_.node_id; });
  arriving_.OnNewSettings();
}

bool ReplicaHost::settled() const {
  if (groups_ == nullptr) return true;
  const KnownGroups known = Known();
  const std::vector<uint32_t> all = Groups();
  const auto wanted = rules_.Of(options_.topics.rules());
  const auto& members = mesh_->membership().members();
  const bool arriving = std::any_of(members.begin(), members.end(), [](const auto& member) {
    return !member.second.left && member.second.service.arriving();
  });
  if (arriving || !arriving_.HasAllAlone()) return false;
  return std::all_of(all.begin(), all.end(), [&](uint32_t id) {
    const auto group = known.find(id);
    // What a leader said that has gone, or does not know these settings yet, does not count.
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
  const bool is_full = full().value_or(false);
  for (const auto& [group, node_id] : balancer_.Plan(led, mesh_->membership().members(), *keepers(),
                                                     is_full, options_.clock.Now())) {
    const Members nodes = [&] {
      MutexLock lock(mutex_);
      return nodes_.all();
    }();
    const auto node = nodes.find(node_id);
    if (node != nodes.end()) driver_->HandOver(group, node->second);
  }
}

void ReplicaHost::StepDown() {
  balancer_.Resign();
  BalanceLeaders();
}

// ---- messages

void ReplicaHost::Send(GroupId group, MemberId to, std::string_view message) {
  std::string node_id;
  {
    MutexLock lock(mutex_);
    node_id = nodes_.NodeOf(to);
  }
  if (node_id.empty()) return;
  // The reactor's turn ends with EndTurn.
  if (outbox_.Add(node_id, group, driver_->self(), message)) options_.reactor.Post([] {});
}

void ReplicaHost::Receive(std::string_view message) {
  GroupDriver* const groups = groups_;
  peer::v1::ReplicaMessage heard;
  if (groups == nullptr ||
      !heard.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return;
  }
  // What a member says that has forgotten votes would make two leaders, or lose messages.
  if (!trusted_.contains(heard.from())) return;
  groups->Receive(heard.group(), heard.from(), std::move(*heard.mutable_message()));
}

}  // namespace belfry::replicas
