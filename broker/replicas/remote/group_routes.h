// SPDX-License-Identifier: Apache-2.0
//
// Routes requests for topics with copies to the leader of their group, on whichever node. When the
// leader changes, open requests go to the next one in their order (LogRequests).
//
// Lifecycle: made before the node's brokers run. Threads: Confined to the mesh, but for Of, Leader
// and what a RemoteLog allows. Ownership: as RemoteLog.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/remote/remote_log.h"
#include "broker/replicas/remote/shard_map.h"
#include "common/clock.h"

namespace belfry::replicas {

class GroupRoutes {
 public:
  GroupRoutes(core::Node& node, const Clock& clock, Duration patience,
              LocalCopies* copies = nullptr);

  // See LogRequests::MoveBy.
  void MoveBy(LogRequests::Places& places);
  void MoveOn();

  RemoteLog& Of(std::string_view topic, uint64_t replicas) const {
    return *groups_[ShardMap::GroupOf(topic, replicas)]->log;
  }
  // The node that leads the topic's group, or did last; empty: nobody has yet.
  std::string_view LeaderOf(std::string_view topic, uint64_t replicas) const;
  // What news of the topic's log come under (ReplayCatalog::KeeperOf).
  std::string_view NameOf(std::string_view topic, uint64_t replicas) const {
    return groups_[ShardMap::GroupOf(topic, replicas)]->name;
  }

  // A node says what it leads now. Returns whether any group has moved.
  bool OnService(std::string_view node_id, const peer::v1::Service& service, Instant now);
  void OnUp(std::string_view node_id, LogsAt at, Instant now);
  void OnDown(std::string_view node_id, Instant now);
  Status OnAnswer(peer::v1::LogsAnswer answer);
  void EndTurn();
  void Tick(Instant now);
  // None: this node has no connection to that one.
  std::optional<LogsAt> Find(std::string_view node_id) const;
  // The node that answers for the group now; empty: none does.
  std::string_view ServerOf(uint32_t group) const;
  // `replicas`: that topics ask for.
  std::vector<std::string> Problems(const std::set<uint64_t>& replicas) const;

 private:
  struct Group {
    std::string name;
    std::unique_ptr<RemoteLog> log;
    // Of leaders_.
    std::atomic<const std::string*> leader{nullptr};
    uint64_t term = 0;
    // peer::v1::LedGroup::served
    uint64_t served = 0;
    // It still says that it leads.
    bool led = false;
    // Readers have the notice that nobody answers.
    bool away_told = false;
  };

  void Connect(Group& group, Instant now);

  core::Node& node_;
  // All that have ever led.
  std::set<std::string, std::less<>> leaders_;
  // From 1 on.
  std::array<std::unique_ptr<Group>, ShardMap::kGroups + 1> groups_;
  // By node.
  std::map<std::string, LogsAt, std::less<>> there_;
};

}  // namespace belfry::replicas
