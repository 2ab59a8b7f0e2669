// SPDX-License-Identifier: Apache-2.0
//
// Runs the consumer groups of a node and routes requests to them. A group runs on the leader of its
// state topic, so it needs no election of its own. Requests for groups on other nodes are forwarded
// as live messages.
//
//     client ─ "$g" ─▶ Submit (authorizes) ─▶ Route ─▶ Group
//                                               └─ "$g.NODE" ─▶ that node's Route
//
// While a group moves, its requests are held, and then follow it. Briefly after a failover, two
// nodes may both deliver a group's messages. This causes duplicates but no loss (see progress.h).
//
// Lifecycle: call Start and Stop on the main thread while the reactor runs.
// Threads: Submit, PrepareMove, is_setting_up and the status getters are Thread-safe; the rest is
// Confined to the reactor. Ownership: the constructor's arguments outlive the host.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/node/group_requests.h"
#include "broker/groups/group.h"
#include "broker/groups/held_requests.h"
#include "broker/groups/internal_sink.h"
#include "broker/groups/loss_counters.h"
#include "broker/groups/stored_filter.h"
#include "common/mutex.h"

namespace belfry::groups {

class GroupHost final : public core::GroupRequests, private InternalSink {
 public:
  // `logs` lists this node's own logs and the logs of the shards that it leads.
  GroupHost(reactors::BrokerReactor& home, std::string node_id, GroupTopicRules::Sources sources,
            const core::ReplayCatalog& logs, observability::Log& log);

  void Start();
  // Ends dispatching. Waits up to a second in all for the results of in-flight messages and for the
  // positions to be stored. The groups can still move to other nodes.
  void Pause();
  // Forwards the requests that are held, and destroys the groups. Idempotent.
  void Stop();

  ErrorCode Submit(std::string_view encoded, std::string_view user, rights::Guard* guard) override;
  bool is_setting_up() const override { return is_setting_up_; }
  void PrepareMove(Moves moves, std::string next_node, std::function<void()> saved) override;
  // Returns the status of each group on this node as of the last tick, without the workers.
  std::vector<v1::GroupStatus> Statuses() const;
  // Returns the losses of the same groups, and of those that have just left this node.
  std::vector<GroupLosses> Losses() const;
  // Returns the statuses of the groups that consume `topic`, with their workers.
  std::vector<v1::GroupStatus> StatusesOf(std::string_view topic) const;

 private:
  enum class Origin : uint8_t { kClient, kPeer };
  // A request on its way to the reactor.
  struct Submitted {
    v1::GroupRequest request;
    size_t bytes = 0;
    // Set if the request must still be authorized against the group's stored filter.
    std::shared_ptr<const rights::Login> login{};
  };
  // The requests that wait for the filter of one group.
  struct FilterLookup {
    std::unique_ptr<StoredFilter> filter;
    std::vector<Submitted> waiting;
  };

  // A call of PrepareMove whose groups are not saved yet.
  struct PendingMove {
    std::vector<std::weak_ptr<Group>> groups;
    Instant until;
    std::function<void()> saved;
  };

  void OnSubmitted(Submitted submitted);
  void OnFilter(const std::string& group, ErrorCode error, const std::string& filter);
  void RouteWithFilter(Submitted submitted, const std::string& filter);

  // Receives a request that another node has forwarded.
  void OnRecord(Ref<const core::Record> record) override;
  void Route(v1::GroupRequest request, Origin origin);
  // Gives the request to its group or to the group's node. Returns false if neither can take it
  // now.
  bool Pass(v1::GroupRequest& request);
  // Runs every few milliseconds while requests are held or groups are being saved.
  void FollowMoves();
  void FollowMovesSoon();
  // Replies NO_GROUP, or GROUP_UNAVAILABLE if this node may have missed the topic settings that the
  // cluster's first group created.
  void SendNoGroup(const std::string& mailbox, const std::string& group);
  // Creates the topic settings that groups need (see GroupTopicRules), then routes the request.
  void CompleteRules(v1::GroupRequest request);
  void OnRulesSet(const std::optional<std::string>& error);
  // Returns the id of the node that runs the group, or "" if no node does now.
  std::string_view NodeOf(const std::string& group) const;
  // Returns the group, loading it if necessary. Returns null unless this node leads its state
  // topic.
  Group* GroupNamed(const std::string& name);
  // Destroys the group if it is on this node, and keeps its losses for the metrics.
  void Remove(const std::string& name);
  void Tick();
  void UpdateStatuses();
  void ListenToPeers();
  // Loads the stored groups that belong on this node. Groups without workers must run too, to
  // report their lag and to expire.
  void FindStoredGroups();
  void OnGroupsFound(const std::vector<std::string>& names, Instant search_began);
  core::Broker& broker() const { return context_.home.broker(); }
  reactor::Reactor& reactor() const { return context_.home.reactor(); }

  const core::ReplayCatalog& logs_;
  const GroupTopicRules rules_;
  TaskBudget budget_;
  const Group::Context context_;
  // Empty before Start and after Stop.
  std::optional<reactor::Timer> timer_;
  // Updates the statuses soon after a group is loaded, ahead of the next tick.
  std::optional<reactor::Timer> list_soon_;
  std::map<std::string, std::shared_ptr<Group>> groups_;
  bool is_paused_ = false;
  HeldRequests held_;
  std::vector<PendingMove> pending_moves_;
  std::optional<reactor::Timer> moves_timer_;
  LossCounters loss_counters_;
  std::map<std::string, FilterLookup> lookups_;
  // The subscription to "$g.NODE", on which peers forward requests.
  std::unique_ptr<core::Session> inbox_;
  std::vector<v1::GroupRequest> waiting_for_rules_;
  Instant next_search_{};

  // Bytes of the requests that were submitted and are not routed yet.
  std::atomic<size_t> posted_bytes_{0};
  std::atomic<bool> is_setting_up_{false};

  mutable Mutex mutex_;
  std::vector<v1::GroupStatus> statuses_ BELFRY_GUARDED_BY(mutex_);
  std::vector<GroupLosses> losses_ BELFRY_GUARDED_BY(mutex_);
  // The workers of each element of statuses_.
  std::vector<google::protobuf::RepeatedPtrField<v1::WorkerStatus>> workers_
      BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::groups
