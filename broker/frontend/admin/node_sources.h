// SPDX-License-Identifier: Apache-2.0
//
// Where answers to operators come from, whichever door they ask at: the brokers, one for each
// reactor, and what the node says of itself. Filled by the application before a door opens.
//
// Threads: Immutable once serving; the functions are Thread-safe. Ownership: everything pointed at
// belongs to the application and outlives the doors and the reactors' work.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/api/client_endpoints.h"
#include "broker/cluster/looks.h"
#include "broker/cluster/peer_status.h"
#include "broker/core/broker.h"
#include "broker/frontend/admin/node_history.h"
#include "broker/observability/readiness.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"

namespace belfry::frontend::admin {

class UnservedLogs;

// The store of replay topics on disk.
struct StoreTotals {
  enum class State : uint8_t { kNone, kServing, kFull, kOffline };
  State state = State::kNone;
  // Why it is full or offline.
  std::string reason{};
  std::string data_dir{};
  store::StoreStats stats{};
  // See store::HolderWatch.
  uint64_t holders = 0;
  uint64_t holders_gone = 0;
  // See v1::StoreStatus::created.
  bool is_new = false;
};

// One key of the configuration; values as they would stand in the file.
struct Setting {
  std::string key;
  std::string value;
  std::string default_value;
  std::string doc;
  bool reloadable = false;
};

struct NodeSources {
  // By reactor index.
  std::vector<core::Broker*> brokers;
  std::string node_id;
  std::string cluster_id;
  std::string region{};
  std::string zone{};
  Instant started_at;
  const Clock* clock = nullptr;
  std::function<observability::Readiness()> readiness;
  // About the configuration. None: there are none.
  std::function<std::vector<std::string>()> warnings;
  // Fills in what the node has done and holds, at about this moment. None: nothing (tests).
  std::function<void(v1::NodeStatus&)> count;
  // None: nobody keeps it (tests).
  const NodeHistory* history = nullptr;
  // None: there is no store (tests).
  std::function<StoreTotals()> store;
  // Which topics have replay. None: none has (tests).
  store::TopicCatalog* topics = nullptr;
  // None: there is no store (tests).
  UnservedLogs* unserved = nullptr;
  // The logs of this node, with those of groups that it leads. None: as above.
  const core::ReplayCatalog* logs = nullptr;
  // Changes the settings of a topic on all nodes; `done` on any thread. None: this node has them
  // for itself.
  std::function<void(const v1::SetTopicRequest& request,
                     std::function<void(StatusOr<store::TopicRules::Answer>)> done)>
      set_topic;
  // Whether a change of the replay of such topics has yet to reach some node. None: as above.
  std::function<bool(FilterView topics)> replay_is_spreading;
  // Changes which nodes keep topics with copies; as above.
  std::function<void(const v1::ChangeNodesRequest& request,
                     std::function<void(StatusOr<std::vector<std::string>>)> done)>
      change_nodes;
  // The number of storage nodes if the default replication factor is 1 and nobody chose that;
  // otherwise 0.
  std::function<size_t()> unreplicated_nodes = [] { return size_t{0}; };
  // See v1::ChangeNodesResponse::pinned_replicas.
  std::function<std::string()> pinned_replicas = [] { return std::string(); };
  // Recovers topics that have lost too many copies; as above.
  std::function<void(const v1::RecoverTopicsRequest& request,
                     std::function<void(const StatusOr<v1::RecoverTopicsResponse>&)> done)>
      recover_topics;
  // The groups of workers that this node runs, as of the last second. None: it runs none (tests).
  std::function<std::vector<v1::GroupStatus>()> groups;
  // Those of them that consume the topic, with the names of their workers. None: as above.
  std::function<std::vector<v1::GroupStatus>(std::string_view topic)> groups_of;
  // Measures node.data_dir; `done` on another thread. None: there is no store (tests).
  std::function<void(std::function<void(v1::NodeDiskUse)> done)> measure_disk;
  // The other nodes of the cluster, as this one sees them. None: it takes part in none.
  std::function<std::vector<cluster::PeerStatus>()> peers;
  // What each node has of topics with copies, this one included. None: as above.
  std::function<std::map<std::string, cluster::CopiesStatus>()> copies;
  // What is wrong with this node alone: [[topics]] of its file do not hold, or its clock is wrong.
  // Empty: nothing. None: as above.
  std::function<std::string()> own_problem;
  // As v1::NodeStatus::forming. None: as above.
  std::function<std::string()> forming;
  // Asks one of them what an operator wants to see; `done` is called on reactor 0. None: as above.
  std::function<void(const std::string& node_id, const peer::v1::LookQuestion& question,
                     cluster::Looks::Done done)>
      ask_node;
  // Where those connect.
  std::string peer_address;
  api::ClientEndpoints endpoints;
  // In force now, all of them.
  std::function<std::vector<Setting>()> settings;

  core::Node& node() const { return brokers.front()->node(); }
};

}  // namespace belfry::frontend::admin
