// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/group_bootstrap.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "broker/replicas/disk/member_list.h"
#include "broker/replicas/remote/wanted_placement.h"

namespace belfry::replicas {
namespace {

// Names the note that stores the initial members (member_list.h). The name without a replication
// factor comes from builds that supported only one factor.
std::string InitialMembersNote(uint64_t size) { return fmt::format("members {}", size); }
constexpr std::string_view kOldInitialMembersNote = "members";
constexpr Duration kRetryFormationAfter = std::chrono::seconds(5);

std::vector<std::string> NodesOf(const MembersByNode& members) {
  std::vector<std::string> nodes;
  nodes.reserve(members.size());
  for (const auto& [node_id, member] : members) nodes.push_back(node_id);
  return nodes;
}

}  // namespace

Status GroupBootstrap::Open() {
  Status opened = OpenDriver();
  if (opened.ok() || opened.code() == StatusCode::kDataLoss) return opened;
  Fail(opened);
  return {};
}

Status GroupBootstrap::OpenDriver() {
  auto driver = RaftDriver::Open(options_.driver);
  if (!driver.ok()) return driver.status();
  driver_ = *std::move(driver);
  opened_ = driver_.get();
  return {};
}

Status GroupBootstrap::Resume(const cluster::Membership& membership, const Sizes& stored) {
  membership_ = &membership;
  stored_ = stored;
  if (opened_ == nullptr) return {};
  if (Status loaded = LoadNotes(); !loaded.ok()) return loaded;
  has_notes_ = true;
  Status started = resumed_ ? Start(initial_members_) : Status();
  if (started.code() != StatusCode::kUnavailable) return started;
  Fail(started);
  return {};
}

Status GroupBootstrap::LoadNotes() {
  options_.members.Load(*driver_);
  const ShardMap* const homes = options_.keepers.homes().get();
  // This node has lost its settings, and relearns its shards from the other nodes.
  if (homes == nullptr) return {};
  for (const uint64_t size : {3, 5}) {
    std::string note = driver_->Note(InitialMembersNote(size));
    if (note.empty() && stored_.contains(size)) note = driver_->Note(kOldInitialMembersNote);
    MembersByNode members;
    for (const RaftMember& member : ParseMembers(note)) members.emplace(member.node, member.id);
    if (members.empty()) continue;
    if (!options_.keepers.changed() && NodesOf(members) != homes->nodes()) {
      return FailedPrecondition(
          fmt::format("the replicas in {} belong to the nodes {}, but cluster.nodes lists other "
                      "names; restore the original names",
                      options_.driver.directory, fmt::join(NodesOf(members), ", ")));
    }
    initial_members_.emplace(size, std::move(members));
  }
  resumed_ = !initial_members_.empty();
  return {};
}

template <class Step>
void GroupBootstrap::Enter(Phase phase, Step step) {
  phase_ = phase;
  worker_.Post([this, step = std::move(step)] {
    options_.post([this, status = step()] { OnStepDone(status); });
  });
}

void GroupBootstrap::Reconcile(const Sizes& wanted) {
  if (options_.driver.clock.Now() < retry_at_) return;
  if (phase_ == Phase::kFailed) phase_ = Phase::kIdle;
  if (phase_ != Phase::kIdle) return;
  if (failure_.ok()) SetProblem("");
  if (!options_.keepers.HasThisNode()) return;
  const Sizes missing = Missing(wanted);
  if (missing.empty()) return;
  if (opened_ == nullptr) return Enter(Phase::kOpening, [this] { return OpenDriver(); });
  if (Status loaded = has_notes_ ? Status() : LoadNotes(); !loaded.ok()) return Fail(loaded);
  has_notes_ = true;
  // Start both factors together if peers have both, because logs may be moving between them.
  InitialMembers found;
  for (const uint64_t size : missing) {
    MembersByNode members = FindInitialMembers(size);
    if (!members.empty()) found.emplace(size, std::move(members));
  }
  // Wait for agreement: a node with different settings may know different storage nodes.
  if (found.empty() || !options_.settings.agreed()) return;
  initial_members_.insert(found.begin(), found.end());
  // Announce the initial members before peers can learn of later settings from this node.
  options_.announcer.AnnounceService();
  Enter(Phase::kStarting, [this, found] { return StoreAndStart(found); });
}

void GroupBootstrap::OnStepDone(const Status& status) {
  phase_ = Phase::kIdle;
  if (!status.ok()) return Fail(status);
  failure_ = {};
  options_.announcer.AnnounceService();
}

void GroupBootstrap::Fail(const Status& why) {
  retry_at_ = options_.driver.clock.Now() + kRetryFormationAfter;
  if (started_ != nullptr) {
    SetProblem(MessageOf(why));
    return options_.driver.log.Error(
        "this node has no replicas of topics with a different replication factor",
        {{"why", MessageOf(why)}});
  }
  phase_ = Phase::kFailed;
  if (why.code() == StatusCode::kDataLoss) retry_at_ = Instant::max();
  SetProblem("this node has no replicas: " + MessageOf(why));
  if (std::exchange(failure_, why) == why) return;
  options_.driver.log.Error("this node has no replicas of replicated topics",
                            {{"why", MessageOf(why)}});
}

MembersByNode GroupBootstrap::FindInitialMembers(uint64_t size) {
  if (const auto decided = initial_members_.find(size); decided != initial_members_.end())
    return decided->second;
  MembersByNode announced;
  MembersByNode connected = {{options_.node_id, driver_->self()}};
  for (const auto& [node_id, node] : membership_->members()) {
    // If this node has since lost its directory, the list still has its old member id.
    for (const peer::v1::ReplicaNode& founder : node.service.replica_nodes()) {
      if (founder.replicas() != size && founder.replicas() != 0) continue;
      announced.emplace(founder.node_id(), founder.replica_id());
    }
    const MemberId member = node.service.replica_id();
    if (member != 0 && node.dialled && !node.left) connected.emplace(node_id, member);
  }
  if (!announced.empty()) return announced;

  const auto keepers = options_.keepers.map();
  std::vector<std::string> absent = keepers->nodes();
  std::erase_if(absent, [&](const std::string& node_id) { return connected.contains(node_id); });
  if (const Status enough = EnoughNodes(size, keepers->nodes().size()); !enough.ok()) {
    SetProblem(MessageOf(enough));
  } else if (!absent.empty()) {
    SetProblem(
        fmt::format("replicated topics are unavailable until all of their nodes have joined for "
                    "the first time; missing: {}",
                    fmt::join(absent, ", ")));
  } else if (keepers->nodes().front() == options_.node_id) {
    std::erase_if(connected, [&](const auto& node) { return !keepers->Has(node.first); });
    return connected;
  }
  return {};
}

Status GroupBootstrap::StoreAndStart(const InitialMembers& founders) {
  for (const auto& [size, members] : founders) {
    MemberList stored;
    for (const auto& [node_id, member] : members) stored.push_back({.node = node_id, .id = member});
    driver_->KeepNote(InitialMembersNote(size), TextOf(stored));
  }
  if (Status status = Start(founders); !status.ok()) return status;
  for (const auto& [size, members] : founders) {
    options_.driver.log.Info("storing replicas of replicated topics",
                             {{"copies", size}, {"nodes", members.size()}});
  }
  return {};
}

Status GroupBootstrap::Start(const InitialMembers& founders) {
  const auto keepers = options_.keepers.map();
  std::vector<RaftDriver::Group> groups;
  for (const auto& [size, members] : founders) {
    options_.members.Remember(members);
    // A shard starts with its initial members, even if the storage nodes have changed since.
    const ShardMap first(NodesOf(members));
    for (uint32_t id = 1; id <= ShardMap::kGroups; ++id) {
      if (ShardMap::ReplicasOf(id) != size) continue;
      RaftDriver::Group group{.id = id, .members = {}, .keepers = keepers->KeepersOf(id)};
      for (const std::string& node_id : first.MembersOf(id)) {
        group.members.push_back({.node = node_id, .id = members.at(node_id)});
      }
      groups.push_back(std::move(group));
    }
  }
  options_.members.Meet(options_.node_id, driver_->self());
  if (Status status = driver_->Start(groups); !status.ok()) return status;
  if (started_.exchange(driver_.get()) == nullptr) options_.listener.OnFirstGroups();
  return {};
}

GroupBootstrap::Sizes GroupBootstrap::Missing(Sizes wanted) const {
  for (const auto& [node_id, node] : membership_->members()) {
    for (const auto& founder : node.service.replica_nodes()) wanted.insert(founder.replicas());
  }
  // Older builds announce no replication factor.
  wanted.erase(0);
  for (const uint32_t group : group_ids()) wanted.erase(ShardMap::ReplicasOf(group));
  return wanted;
}

bool GroupBootstrap::WaitsForAbsentStorageNode() const {
  const auto& nodes = membership_->members();
  const auto has_groups = [](const auto& node) {
    return !node.second.service.replica_nodes().empty();
  };
  if (!initial_members_.empty() || std::ranges::any_of(nodes, has_groups)) return false;
  const auto keepers = options_.keepers.map();
  return std::ranges::any_of(keepers->nodes(), [&](const std::string& node_id) {
    const auto found = nodes.find(node_id);
    return node_id != options_.node_id && (found == nodes.end() || !found->second.dialled);
  });
}

void GroupBootstrap::FillService(peer::v1::Service& service) const {
  for (const auto& [size, members] : initial_members_) {
    for (const auto& [node_id, member] : members) {
      peer::v1::ReplicaNode& founder = *service.add_replica_nodes();
      founder.set_node_id(node_id);
      founder.set_replica_id(member);
      founder.set_replicas(static_cast<uint32_t>(size));
    }
  }
}

std::vector<uint32_t> GroupBootstrap::group_ids() const {
  if (opened_ == nullptr) return {};
  const std::vector<GroupId> all = driver_->groups();
  return {all.begin(), all.end()};
}

void GroupBootstrap::SetProblem(std::string problem) {
  const MutexLock lock(mutex_);
  problem_ = std::move(problem);
}

std::string GroupBootstrap::problem() const {
  const MutexLock lock(mutex_);
  return problem_;
}

}  // namespace belfry::replicas
