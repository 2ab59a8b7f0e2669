// SPDX-License-Identifier: Apache-2.0
//
// Opens this node's replica store and bootstraps its shards. All members of a shard must start with
// the same list of initial members (`InitialMembers`). The first storage node by name therefore
// waits until all storage nodes are connected, and announces the list; the other nodes adopt it.
// From then on a quorum is enough, and a node that has lost its directory joins as a new member
// (disk/raft_host.h).
//
// The shards for replication factors 3 and 5 are bootstrapped separately, when a topic first needs
// them. Until then nothing is written.
//
//     kIdle ─▶ kOpening ─▶ kIdle ─▶ kStarting ─▶ kIdle
//                 └────▶ kFailed ◀──────┘
//
// After an error other than damage, kFailed returns to kIdle every few seconds.
//
// Lifecycle: Resume, then Reconcile repeatedly; Stop before the shards stop. Threads: Confined to
// reactor 0, except where noted. Errors: Open and Resume return a Status; problem() reports later
// failures.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/membership.h"
#include "broker/replicas/disk/raft_driver.h"
#include "broker/replicas/member_tracker.h"
#include "broker/replicas/settings/service_announcer.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/replicas/storage_nodes.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"

namespace belfry::replicas {

class GroupBootstrap {
 public:
  class Listener {
   public:
    // Called on any thread when this node's first shards have started.
    virtual void OnFirstGroups() = 0;

   protected:
    ~Listener() = default;
  };

  struct Options {
    std::string node_id;
    RaftDriver::Options driver;
    const StorageNodes& keepers;
    MemberTracker& members;
    const SettingsExchange& settings;
    // Runs a function on reactor 0.
    store::Executor post;
    ServiceAnnouncer& announcer;
    Listener& listener;
  };
  // A set of replication factors: 3, 5, both or neither.
  using Sizes = std::set<uint64_t>;

  explicit GroupBootstrap(Options options) : options_(std::move(options)) {}

  // Opens the replica store at startup. Fails only if the store is damaged; Reconcile tries again
  // after other errors.
  Status Open();
  // Starts the shards that this node had before its restart. `stored` lists the replication factors
  // of the replicas on disk.
  Status Resume(const cluster::Membership& membership, const Sizes& stored);
  // Takes the next step towards starting the `wanted` shards and any that other nodes have.
  void Reconcile(const Sizes& wanted);
  void Stop() { worker_.Stop(); }

  // Returns the factors, wanted or announced by peers, whose shards have not started here.
  Sizes Missing(Sizes wanted) const;
  // Returns true if no shard is known to exist and a storage node is not connected.
  bool WaitsForAbsentStorageNode() const;
  // Returns true if Resume found shards to start.
  bool resumed() const { return resumed_; }
  // Returns the error, if any, that keeps this node from storing replicas.
  const Status& failure() const { return failure_; }
  // Adds the initial members to this node's announcement.
  void FillService(peer::v1::Service& service) const;

  // The remaining public methods are Thread-safe.
  // Returns null until the store is open.
  RaftDriver* opened_driver() const { return opened_; }
  // Returns the same driver, but null until shards have started.
  RaftDriver* started_driver() const { return started_; }
  std::vector<uint32_t> group_ids() const;
  // Describes why wanted shards are missing. Empty if there is no lasting reason.
  std::string problem() const;

 private:
  enum class Phase : uint8_t { kIdle, kOpening, kStarting, kFailed };
  // The initial members of the shards, by replication factor.
  using InitialMembers = std::map<uint64_t, MembersByNode>;

  Status OpenDriver();
  // Reads what this node knew of its shards before its restart.
  Status LoadNotes();
  void Fail(const Status& why);
  // Returns the initial members for a replication factor. Empty if they are not decided yet.
  MembersByNode FindInitialMembers(uint64_t size);
  // Persists the initial members and starts their shards. Runs on the worker.
  Status StoreAndStart(const InitialMembers& founders);
  Status Start(const InitialMembers& founders);
  // Sets the phase, runs step() on the worker, then calls OnStepDone on reactor 0.
  template <class Step>
  void Enter(Phase phase, Step step);
  void OnStepDone(const Status& status);
  void SetProblem(std::string problem);

  const Options options_;
  const cluster::Membership* membership_ = nullptr;
  Phase phase_ = Phase::kIdle;
  Status failure_;
  Instant retry_at_;
  bool resumed_ = false;
  bool has_notes_ = false;
  Sizes stored_;
  InitialMembers initial_members_;

  std::unique_ptr<RaftDriver> driver_;
  std::atomic<RaftDriver*> opened_{nullptr};
  std::atomic<RaftDriver*> started_{nullptr};
  mutable Mutex mutex_;
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  OnDemandWorker worker_{"replicas-form"};
};

}  // namespace belfry::replicas
