// SPDX-License-Identifier: Apache-2.0
//
// Recovers topics whose groups have lost a majority of their disks for good. The node that is asked
// to do so finds out who has the newest copy of each group, and that node goes on with it alone
// (RaftHost::Recover). The others join it with new copies, as any node does.
//
//     Recover ─▶ Look: what have you? ─▶ all nodes ─▶ Judge ─▶ Order: go on alone ─▶ the best ones
//                  └◀───────────── until each group has a leader ─────────────────────────┘
//
// Lifecycle: Tick with the mesh; Stop while the reactor still runs. Threads: Confined to reactor 0
// but for Recover. Ownership: what it is given outlives it. Errors: `done` gets them. What was
// interrupted can be asked for again.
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
  // The cluster, as this node sees it. On reactor 0, unless said otherwise.
  class Nodes {
   public:
    virtual const std::string& self() const = 0;
    // The others that are there and have copies.
    virtual std::vector<std::string> WithCopies() const = 0;
    // `done` gets null if the node does not answer.
    virtual void Ask(const std::string& node_id, peer::v1::LookQuestion question,
                     cluster::Looks::Done done) = 0;
    // This node's copies. None: it has no copies.
    virtual RaftHost* groups() const = 0;
    // Runs it on reactor 0. Thread-safe.
    virtual void Post(std::function<void()> work) = 0;

   protected:
    ~Nodes() = default;
  };
  GroupRecovery(Nodes& nodes, const Clock& clock, observability::Log& log)
      : nodes_(nodes), clock_(clock), log_(log) {}

  // One at a time. `done` on reactor 0. Thread-safe.
  using Done = std::function<void(const StatusOr<v1::RecoverTopicsResponse>&)>;
  void Recover(const v1::RecoverTopicsRequest& request, Done done);
  // What another node asks.
  using Reply = std::function<void(peer::v1::LookAnswer answer)>;
  void Answer(const peer::v1::LookRemains& question, const Reply& reply);
  void Tick();
  void Stop();

 private:
  struct Run {
    v1::RecoverTopicsRequest request;
    Done done;
    Instant until;
    // No group is recovered before then.
    Instant orders_from;
    // What nodes have answered, how many have not, and what is wrong with one of them.
    std::map<std::string, peer::v1::Remains> remains{};
    size_t open = 0;
    Status problem{};
    // None: answers are still to come.
    std::optional<Instant> survey_at{};
    // The groups that continue with a single copy, and the nodes that they have lost.
    std::set<uint32_t> recovered{};
    std::set<std::string> given_up{};
    // The nodes that have said what they have, now or before.
    std::set<std::string> seen{};
  };
  using Answered = std::function<void(const peer::v1::LookAnswer* answer)>;

  // `answered` gets null if the node does not.
  void Ask(const std::string& node_id, const peer::v1::LookRemains& question, Answered answered);
  void Survey();
  void Take(const std::string& node_id, const peer::v1::LookAnswer* answer);
  void Judge();
  void Order(const LostGroups& lost, const LostGroups::ByNode& groups);
  // Soon; `why` is the answer if it has waited long enough.
  void RetryLater(const Status& why);
  void Finish(const StatusOr<v1::RecoverTopicsResponse>& answer);

  Nodes& nodes_;
  const Clock& clock_;
  observability::Log& log_;
  // None: nobody has asked for it.
  std::shared_ptr<Run> run_;
};

}  // namespace belfry::replicas
