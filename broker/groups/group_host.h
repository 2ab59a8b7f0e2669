// SPDX-License-Identifier: Apache-2.0
//
// The groups of a node. A group runs where the log of its state is led, so it needs no election of
// its own. Requests for other groups are passed on to their nodes as live messages.
//
//     client ─ "$g" ─▶ Submit: rights ─▶ Route ─▶ Group
//                                          └─ "$g.NODE" ─▶ that node's Route
//
// For a moment after a change of leader two nodes may deliver messages of a group. That repeats
// messages, and loses none (progress.h).
//
// Lifecycle: Start and Stop on the main thread, while the reactor runs. Threads: Submit and
// the statuses are Thread-safe; the rest is Confined to the reactor. Ownership: the arguments
// outlive it.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/node/group_requests.h"
#include "broker/groups/group.h"
#include "broker/groups/internal_sink.h"
#include "broker/groups/stored_filter.h"
#include "common/mutex.h"

namespace belfry::groups {

class GroupHost final : public core::GroupRequests, private InternalSink {
 public:
  // `logs`: those of this node, with those of the shards that it leads.
  GroupHost(reactors::BrokerReactor& home, std::string node_id, GroupTopicRules::Sources sources,
            const core::ReplayCatalog& logs, observability::Log& log);

  void Start();
  // Waits a moment for the results of open messages, and stores the positions. Again: nothing.
  void Stop();

  ErrorCode Submit(std::string_view encoded, std::string_view user, rights::Guard* guard) override;
  bool is_setting_up() const override { return is_setting_up_; }
  // As of the last second, without their workers.
  std::vector<v1::GroupStatus> Statuses() const;
  // Those that consume the topic, with their workers.
  std::vector<v1::GroupStatus> StatusesOf(std::string_view topic) const;

 private:
  enum class Origin : uint8_t { kClient, kPeer };
  // A request on its way to the reactor.
  struct Submitted {
    v1::GroupRequest request;
    size_t bytes = 0;
    // Not null: the request has yet to be checked with the group's filter.
    std::shared_ptr<const rights::Login> login{};
  };
  // The requests that wait for the filter of one group.
  struct FilterLookup {
    std::unique_ptr<StoredFilter> filter;
    std::vector<Submitted> waiting;
  };

  void OnSubmitted(Submitted submitted);
  void OnFilter(const std::string& group, ErrorCode error, const std::string& filter);
  void RouteWithFilter(Submitted submitted, const std::string& filter);

  // A request that another node has passed on.
  void OnRecord(Ref<const core::Record> record) override;
  void Route(v1::GroupRequest request, Origin origin);
  // Or GROUP_UNAVAILABLE, if this node may have missed the settings of the cluster's first group.
  void SendNoGroup(const std::string& mailbox, const std::string& group);
  void CompleteRules(v1::GroupRequest request);
  void OnRulesSet(const std::optional<std::string>& error);
  // Empty: no node does now.
  std::string_view NodeOf(const std::string& group) const;
  // Null: this node cannot load it now.
  Group* GroupNamed(const std::string& name);
  void Tick();
  void UpdateStatuses();
  void ListenToPeers();
  // Groups without workers run, too: they have a lag, and they expire.
  void FindStoredGroups();
  void OnGroupsFound(const std::vector<std::string>& names, Instant search_began);
  core::Broker& broker() const { return context_.home.broker(); }
  reactor::Reactor& reactor() const { return context_.home.reactor(); }

  const core::ReplayCatalog& logs_;
  const GroupTopicRules rules_;
  TaskBudget budget_;
  const Group::Context context_;
  // None: stopped, or not started.
  std::optional<reactor::Timer> timer_;
  // Lists a group soon after it was loaded, not only with the next tick.
  std::optional<reactor::Timer> list_soon_;
  std::map<std::string, std::shared_ptr<Group>> groups_;
  std::map<std::string, FilterLookup> lookups_;
  std::unique_ptr<core::Session> inbox_;
  std::vector<v1::GroupRequest> waiting_for_rules_;
  Instant next_search_{};

  // Of requests on their way to the reactor.
  std::atomic<size_t> posted_bytes_{0};
  std::atomic<bool> is_setting_up_{false};

  mutable Mutex mutex_;
  std::vector<v1::GroupStatus> statuses_ BELFRY_GUARDED_BY(mutex_);
  // Of each of them.
  std::vector<google::protobuf::RepeatedPtrField<v1::WorkerStatus>> workers_
      BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::groups
