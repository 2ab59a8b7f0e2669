// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/group_routes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/broker.h"
#include "broker/core/node_news.h"

namespace belfry::replicas {

GroupRoutes::GroupRoutes(core::Node& node, const Clock& clock, Duration patience,
                         LocalCopies* copies)
    : node_(node) {
  for (uint32_t id = 1; id < groups_.size(); ++id) {
    groups_[id] = std::make_unique<Group>();
    // Node ids contain no spaces, so this name cannot collide with one.
    groups_[id]->name = fmt::format("group {}", id);
    groups_[id]->log = std::make_unique<RemoteLog>(node, clock, patience, id, copies);
  }
}

void GroupRoutes::MoveOn() {
  for (uint32_t id = 1; id < groups_.size(); ++id) groups_[id]->log->requests().MoveOn();
}

void GroupRoutes::MoveBy(LogRequests::Places& places) {
  for (uint32_t id = 1; id < groups_.size(); ++id) groups_[id]->log->requests().MoveBy(places);
}

std::string_view GroupRoutes::LeaderOf(std::string_view topic, uint64_t replicas) const {
  const std::string* const leader = groups_[ShardMap::GroupOf(topic, replicas)]->leader;
  return leader == nullptr ? std::string_view() : *leader;
}

bool GroupRoutes::OnService(std::string_view node_id, const peer::v1::Service& service,
                            Instant now) {
  const auto& leads = service.leads();
  auto node = leaders_.find(node_id);
  if (node == leaders_.end()) {
    if (leads.empty()) return false;
    node = leaders_.emplace(node_id).first;
  }
  bool moved = false;
  for (uint32_t id = 1; id < groups_.size(); ++id) {
    Group& group = *groups_[id];
    const auto said = std::find_if(leads.begin(), leads.end(),
                                   [id](const auto& one) { return one.group() == id; });
    const bool next_term = said != leads.end() && said->term() > group.term;
    const bool again = said != leads.end() && said->term() == group.term &&
                       (!group.led || said->served() > group.served);
    if (group.led && group.leader == &*node && (again || said == leads.end())) {
      group.paused_by = &*node;
      group.log->requests().OnPaused(now);
    }
    if (next_term || again) {
      group.term = said->term();
      group.served = said->served();
      group.leader = &*node;
      group.led = true;
      if (next_term && said->unheard()) {
        node_.control(0, [](core::Broker& broker) {
          core::Gap gap = core::Gap::OfUnknownCount(core::GapCause::kPeerLink);
          gap.of_replicated_topics = true;
          broker.LoseFromPeer(std::move(gap));
        });
      }
    } else if (said == leads.end() && group.led && group.leader == &*node) {
      group.led = false;
    } else {
      continue;
    }
    moved = true;
    Connect(group, now);
  }
  return moved;
}

void GroupRoutes::Connect(Group& group, Instant now) {
  LogRequests& requests = group.log->requests();
  requests.OnDown(now);
  const std::string* const leader = group.leader;
  const auto there = leader == nullptr ? std::nullopt : Find(*leader);
  if (!group.led || !there) return;
  requests.OnUp(*there, {.term = group.term, .served = group.served});
  group.away_told = false;
  TellLogsBack(node_, group.name);
}

void GroupRoutes::OnUp(std::string_view node_id, LogsAt at, Instant now) {
  there_.insert_or_assign(std::string(node_id), at);
  for (const auto& group : groups_) {
    if (group != nullptr && group->led && *group->leader.load() == node_id) Connect(*group, now);
  }
}

void GroupRoutes::OnDown(std::string_view node_id, Instant now) {
  const auto there = there_.find(node_id);
  if (there == there_.end()) return;
  there_.erase(there);
  for (const auto& group : groups_) {
    if (group != nullptr && group->led && *group->leader.load() == node_id) {
      group->log->requests().OnDown(now);
    }
    if (group != nullptr && group->paused_by != nullptr && *group->paused_by == node_id) {
      group->log->requests().StopAwaiting();
    }
  }
}

Status GroupRoutes::OnAnswer(peer::v1::LogsAnswer answer) {
  const uint32_t group = RemoteLog::GroupOf(answer.id());
  if (group == 0 || group >= groups_.size()) {
    return InvalidArgument("a peer responded for an unknown shard");
  }
  return groups_[group]->log->requests().OnAnswer(std::move(answer));
}

void GroupRoutes::EndTurn() {
  for (uint32_t id = 1; id < groups_.size(); ++id) groups_[id]->log->requests().EndTurn();
}

void GroupRoutes::Tick(Instant now) {
  for (uint32_t id = 1; id < groups_.size(); ++id) {
    Group& group = *groups_[id];
    LogRequests& requests = group.log->requests();
    // Do not time out yet: the shard may be electing its first leader.
    if (group.leader == nullptr) requests.WaitFrom(now);
    requests.Tick(now);
    if (group.leader == nullptr || !requests.gone(now)) continue;
    if (!std::exchange(group.away_told, true)) TellLogsAway(node_, group.name);
  }
}

std::optional<LogsAt> GroupRoutes::Find(std::string_view node_id) const {
  const auto there = there_.find(node_id);
  return there == there_.end() ? std::nullopt : std::optional(there->second);
}

std::string_view GroupRoutes::ServerOf(uint32_t group) const {
  const Group& one = *groups_.at(group);
  return one.log->requests().up() ? std::string_view(*one.leader.load()) : std::string_view();
}

std::vector<std::string> GroupRoutes::Problems(const std::set<uint64_t>& replicas) const {
  size_t waiting = 0;
  for (uint32_t id = 1; id < groups_.size(); ++id) {
    const Group& group = *groups_[id];
    if (replicas.contains(ShardMap::ReplicasOf(id)) && !group.log->requests().up()) ++waiting;
  }
  if (waiting == 0) return {};
  return {
      fmt::format("{} of the shards have no leader that this node can reach. This is normal for a "
                  "few seconds after a start, and while topics are moving; if it lasts, quorum is "
                  "lost: start the unavailable nodes with their original disks; if the disks are "
                  "lost, run belfry cluster recover",
                  waiting)};
}

}  // namespace belfry::replicas
