// SPDX-License-Identifier: Apache-2.0
//
// One simulated node that keeps copies of topics: the product's RaftHost, on a disk that loses
// what was not synced, and with queues in place of its threads.
//
//     Receive, Append, Meet ─▶ RaftHost ─▶ RocksDB ─▶ SimDisk
//               Turn, Work ─▶    │  └─▶ Network
//                                └─▶ leads, copies, dispatch, read: run by Work, one at a time
//     operators, other nodes ─▶ GroupRecovery, on `reactor`: the same
//
// When the power is cut, nothing that the process still does reaches its disk or others, and it
// ends at the next look at the disk.
//
// Threads: Confined. Ownership: what Around refers to outlives it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/replicas/disk/raft_host.h"
#include "broker/replicas/group_recovery.h"
#include "tests/sim/copy_truth.h"
#include "tests/sim/prng.h"
#include "tests/sim/sim_disk.h"

namespace belfry::sim {

class CopyNode final : private core::CommitListener,
                       private replicas::RaftHost::Owner,
                       private replicas::GroupRecovery::Nodes {
 public:
  using GroupId = replicas::GroupId;

  // What the nodes say to others.
  class Network {
   public:
    virtual void Send(CopyNode& from, GroupId group, replicas::MemberId to,
                      std::string_view message) = 0;
    // To the publisher.
    virtual void Settle(CopyNode& by, const core::ReplayTopic& topic,
                        const core::Settled& settled) = 0;
    // Of the group that this node leads.
    virtual void TellMembers(GroupId group, const replicas::RaftHost::LeaderView& known) = 0;
    // The other nodes that are there.
    virtual std::vector<std::string> OthersOf(const CopyNode& node) = 0;
    virtual void Ask(CopyNode& from, const std::string& to, peer::v1::LookQuestion question,
                     cluster::Looks::Done done) = 0;

   protected:
    ~Network() = default;
  };
  struct Around {
    std::string name;
    // Its disk.
    std::string folder;
    // That each group begins with.
    const replicas::MemberList& first;
    const Clock& clock;
    observability::Log& log;
    Prng& random;
    // Of each group.
    std::map<GroupId, CopyTruth>& truths;
    Network& network;
  };
  explicit CopyNode(Around around);
  ~CopyNode() override;

  const std::string& name() const { return around_.name; }
  // As which it was there last.
  replicas::MemberId id() const { return id_; }
  bool runs() const { return process_ != nullptr; }
  bool has_started() const { return started_; }
  // How often it was started.
  uint64_t life() const { return life_; }

  // A process that has no groups yet, so that its id is known.
  void Open();
  void Start(const std::vector<std::string>& keepers);
  // As planned: it writes out what it has in memory.
  void Stop();
  // See SimDisk.
  void CutPower(uint32_t after, SimDisk::Loss loss);
  // It did not start for a reason that its operator has to do something about.
  bool refuses() const { return refuses_; }
  // It comes back with an empty one, or with an old copy of its own, from when it stopped once.
  void LoseDisk();
  // It has not started on it yet.
  bool has_old_disk() const { return has_old_disk_; }

  // Of one that runs.
  replicas::RaftHost& host() const;
  replicas::ReplicaStore& copy(GroupId group) const { return *host().Find(group); }
  replicas::GroupRecovery& recovery() const;
  // What another node asks.
  void Answer(const peer::v1::LookQuestion& question, const replicas::GroupRecovery::Reply& reply);
  // Lets it look at what has come.
  void Turn();
  // Something that its threads have to do; false: there is nothing.
  bool Work();
  // Until there is nothing to do.
  void RunAll();
  // That it got from others.
  size_t copies_taken() const { return copies_taken_; }
  // The oldest table of each copy into the next level.
  void Merge();

 private:
  struct PowerCut {};
  struct Process;
  // RocksDB stands on this node's disk for as long as it lives.
  class OnDisk;

  replicas::RaftHost::Options OptionsOfHost();
  void Fail(std::string_view what);
  void Refuse(const Status& why);
  // The process is gone, and the power comes back.
  void End();
  void MayEndBeforeOpening();
  // As if the power had gone while another copy took the place of the one here.
  void LoseRenames();
  void Look();
  void OnCommits(std::vector<core::Commit> commits) override;
  void Send(GroupId group, replicas::MemberId to, std::string_view message) override;
  void OnLeading(GroupId group, replicas::Term term, bool unheard) override;
  void OnMembers(GroupId group, const replicas::RaftHost::LeaderView& known) override;
  const std::string& self() const override { return name(); }
  std::vector<std::string> PeersWithReplicas() const override {
    return around_.network.OthersOf(*this);
  }
  void Ask(const std::string& node_id, peer::v1::LookQuestion question,
           cluster::Looks::Done done) override;
  replicas::RaftHost* groups() const override { return started_ ? &host() : nullptr; }
  void Post(std::function<void()> work) override;

  const Around around_;
  SimDisk disk_;
  std::unique_ptr<Process> process_;
  replicas::MemberId id_ = 0;
  uint64_t life_ = 0;
  // It has its groups.
  bool started_ = false;
  // Pages of its files are missing since the last cut.
  bool torn_ = false;
  bool refuses_ = false;
  bool has_old_disk_ = false;
  std::map<GroupId, replicas::LogIndex> looked_at_;
  size_t copies_taken_ = 0;
};

// One process of a node.
class NodeLife {
 public:
  explicit NodeLife(CopyNode& node) : node_(&node), life_(node.life()) {}

  CopyNode& node() const { return *node_; }
  bool is_over() const { return !node_->runs() || node_->life() != life_; }

 private:
  CopyNode* node_;
  uint64_t life_;
};

}  // namespace belfry::sim
