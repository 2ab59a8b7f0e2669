// SPDX-License-Identifier: Apache-2.0
//
// Recovers shards that have permanently lost a quorum of their disks. The node that receives the
// command finds the newest surviving replica of each shard, and that replica's node continues as
// the only member (RaftHost::Recover). The other nodes then join from a snapshot, like any new
// member.
//
//     Recover ─▶ Survey all nodes ─▶ Judge ─▶ Order the nodes with the newest replicas
//                  └◀────────── until each shard has a leader ──────────┘
//
// Lifecycle: Tick with the mesh; Stop while the reactor still runs. Threads: Confined to reactor 0,
// except for Recover. Ownership: the constructor's arguments outlive the object. Errors: passed to
// `done`. An interrupted recovery can be repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/cluster/looks.h"
#include "broker/observability/logging.h"
#include "broker/replicas/disk/raft_host.h"
#include "broker/replicas/lost_groups.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::replicas {

class GroupRecovery {
 public:
  // The cluster as this node sees it. Called on reactor 0, except where noted.
  class Nodes {
   public:
    virtual const std::string& self() const = 0;
    // Returns the connected peers that have a replica store.
    virtual std::vector<std::string> PeersWithReplicas() const = 0;
    // `done` gets null if the node does not answer.
    virtual void Ask(const std::string& node_id, peer::v1::LookQuestion question,
                     cluster::Looks::Done done) = 0;
    // Returns null if this node has no replicas.
    virtual RaftHost* groups() const = 0;
    // Runs `work` on reactor 0. Thread-safe.
    virtual void Post(std::function<void()> work) = 0;

   protected:
    ~Nodes() = default;
  };
  GroupRecovery(Nodes& nodes, const Clock& clock, observability::Log& log)
      : nodes_(nodes), clock_(clock), log_(log) {}

  // Recover fails while another recovery is in progress. `done` runs on reactor 0. Thread-safe.
  using Done = std::function<void(const StatusOr<v1::RecoverTopicsResponse>&)>;
  void Recover(const v1::RecoverTopicsRequest& request, Done done);
  // Answer reports this node's replicas, or recovers the shards that the request lists.
  using Reply = std::function<void(peer::v1::LookAnswer answer)>;
  void Answer(const peer::v1::LookRemains& question, const Reply& reply);
  void Tick();
  void Stop();

 private:
  struct Run {
    v1::RecoverTopicsRequest request;
    Done done;
    Instant until;
    // The earliest time at which a shard may be recovered (kBeforeOrders).
    Instant orders_from;
    // The answers by node, the number still outstanding, and the last error.
    std::map<std::string, peer::v1::Remains> remains{};
    size_t open = 0;
    Status problem{};
    // When to survey again. Unset while answers are outstanding.
    std::optional<Instant> survey_at{};
    // The shards that continue from a single replica, and the nodes that they have lost.
    std::set<uint32_t> recovered{};
    std::set<std::string> given_up{};
    // The nodes that have reported replicas in this or an earlier survey.
    std::set<std::string> seen{};
  };
  using Answered = std::function<void(const peer::v1::LookAnswer* answer)>;

  // `answered` gets null if the node does not respond.
  void Ask(const std::string& node_id, const peer::v1::LookRemains& question, Answered answered);
  // Asks every node with replicas what it has. Take collects the answers.
  void Survey();
  void Take(const std::string& node_id, const peer::v1::LookAnswer* answer);
  // Decides after a survey whether to recover shards, survey again, or finish.
  void Judge();
  // Orders each node in `groups` to recover the shards listed for it.
  void Order(const LostGroups& lost, const LostGroups::ByNode& groups);
  // Schedules another survey. Finishes with `why` instead if time is up or the error is permanent.
  void RetryLater(const Status& why);
  void Finish(const StatusOr<v1::RecoverTopicsResponse>& answer);

  Nodes& nodes_;
  const Clock& clock_;
  observability::Log& log_;
  // Null if no recovery is in progress.
  std::shared_ptr<Run> run_;
};

}  // namespace belfry::replicas
