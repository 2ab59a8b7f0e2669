// SPDX-License-Identifier: Apache-2.0
//
// Routes requests for replicated topics to their shard's leader, which may be this node. When the
// leader changes, pending requests are resent to the new leader in order (LogRequests).
//
// Lifecycle: constructed before the node's brokers run. Threads: Confined to reactor 0, except for
// Of, LeaderOf and the calls that RemoteLog allows. Ownership: the same as for RemoteLog.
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
  // Returns the last known leader of the topic's shard. Empty if none has been announced.
  std::string_view LeaderOf(std::string_view topic, uint64_t replicas) const;
  // Returns the name under which readers are notified about the log (ReplayCatalog::KeeperOf).
  std::string_view NameOf(std::string_view topic, uint64_t replicas) const {
    return groups_[ShardMap::GroupOf(topic, replicas)]->name;
  }

  // Records which shards the node leads now. Returns true if any route has changed.
  bool OnService(std::string_view node_id, const peer::v1::Service& service, Instant now);
  void OnUp(std::string_view node_id, LogsAt at, Instant now);
  void OnDown(std::string_view node_id, Instant now);
  Status OnAnswer(peer::v1::LogsAnswer answer);
  void EndTurn();
  void Tick(Instant now);
  // Returns nullopt if this node has no connection to `node_id`.
  std::optional<LogsAt> Find(std::string_view node_id) const;
  // Returns the node that serves the shard now. Empty if no reachable node does.
  std::string_view ServerOf(uint32_t group) const;
  // Reports the shards without a reachable leader, for the replication factors in `replicas`.
  std::vector<std::string> Problems(const std::set<uint64_t>& replicas) const;

 private:
  struct Group {
    std::string name;
    std::unique_ptr<RemoteLog> log;
    // Points into leaders_.
    std::atomic<const std::string*> leader{nullptr};
    // The last leader that has paused the shard. Points into leaders_.
    const std::string* paused_by = nullptr;
    uint64_t term = 0;
    // peer::v1::LedGroup::served
    uint64_t served = 0;
    // True while `leader` still announces that it leads.
    bool led = false;
    // True once readers have been notified that the shard is unavailable.
    bool away_told = false;
  };

  void Connect(Group& group, Instant now);

  core::Node& node_;
  // Every node that has ever led a shard. Never shrinks, so other threads may hold the names.
  std::set<std::string, std::less<>> leaders_;
  // Indexed by shard; index 0 is unused.
  std::array<std::unique_ptr<Group>, ShardMap::kGroups + 1> groups_;
  // The reachable nodes, by node id.
  std::map<std::string, LogsAt, std::less<>> there_;
};

}  // namespace belfry::replicas
