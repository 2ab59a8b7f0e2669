// SPDX-License-Identifier: Apache-2.0
//
// Opens this node's store of copies, and starts its groups. All members of a group have to begin
// with the same list of members, its founders. So the first keeper by name waits until all keepers
// have been connected once, and announces them; the other nodes adopt that list. From then on a
// majority is enough, and a node that has lost its directory joins as a new member
// (disk/raft_host.h).
//
// The groups for three copies and those for five are formed separately, when a topic first asks
// for them. Until then nothing is written.
//
//     kIdle ─▶ kOpening ─▶ kIdle ─▶ kStarting ─▶ kIdle
//                 └────▶ kFailed ◀──────┘
//
// Lifecycle: Resume, then Reconcile repeatedly; Stop before the groups stop. Threads: Confined to
// reactor 0, except where noted. Errors: Open and Resume as Status; later ones in problem().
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
#include "broker/replicas/keepers.h"
#include "broker/replicas/member_tracker.h"
#include "broker/replicas/settings/service_announcer.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/store/on_demand_worker.h"
#include "common/mutex.h"

namespace belfry::replicas {

class GroupFormation {
 public:
  class Listener {
   public:
    // This node's first groups have started. On any thread.
    virtual void OnFirstGroups() = 0;

   protected:
    ~Listener() = default;
  };

  struct Options {
    std::string node_id;
    RaftDriver::Options driver;
    const Keepers& keepers;
    MemberTracker& members;
    const SettingsExchange& settings;
    // Runs a function on reactor 0.
    store::Executor post;
    ServiceAnnouncer& announcer;
    Listener& listener;
  };
  // Of groups, in members: 3, 5, both or none.
  using Sizes = std::set<uint64_t>;

  explicit GroupFormation(Options options) : options_(std::move(options)) {}

  // Opens the store. Reconcile does it if the node had no need for one when it started.
  Status Open();
  // Starts the groups that this node had before its restart. `stored`: their sizes, according to
  // the stored settings.
  Status Resume(const cluster::Membership& membership, const Sizes& stored);
  // Takes the next step towards groups of these sizes, and of those that other nodes have.
  void Reconcile(const Sizes& wanted);
  void Stop() { worker_.Stop(); }

  // The sizes for which Reconcile has not started groups yet.
  Sizes Missing(Sizes wanted) const;
  // No group exists anywhere, and a keeper has never connected.
  bool WaitsForAbsentKeeper() const;
  // Resume has started groups.
  bool resumed() const { return resumed_; }
  // Why this node cannot keep copies until it is restarted.
  const Status& failure() const { return failure_; }
  void FillService(peer::v1::Service& service) const;

  // Thread-safe from here on.
  // Null until the store is open.
  RaftDriver* opened_driver() const { return opened_; }
  // The same object; null until it has groups.
  RaftDriver* started_driver() const { return started_; }
  std::vector<uint32_t> group_ids() const;
  // Why wanted groups are missing; empty: for no lasting reason.
  std::string problem() const;

 private:
  enum class Phase : uint8_t { kIdle, kOpening, kStarting, kFailed };
  // By the size of their groups.
  using Founders = std::map<uint64_t, MembersByNode>;

  // Empty: not decided yet.
  MembersByNode FindFounders(uint64_t size);
  // On the worker.
  Status StoreAndStart(const Founders& founders);
  Status Start(const Founders& founders);
  // Sets the phase, runs step() on the worker, then calls OnStepDone on reactor 0.
  template <class Step>
  void Enter(Phase phase, Step step);
  void OnStepDone(const Status& status);
  void SetProblem(std::string problem);

  const Options options_;
  const cluster::Membership* membership_ = nullptr;
  Phase phase_ = Phase::kIdle;
  Status failure_;
  // After groups of a second size failed to start.
  Instant retry_at_;
  bool resumed_ = false;
  Founders founders_;

  std::unique_ptr<RaftDriver> driver_;
  std::atomic<RaftDriver*> opened_{nullptr};
  std::atomic<RaftDriver*> started_{nullptr};
  mutable Mutex mutex_;
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  store::OnDemandWorker worker_{"replicas-form"};
};

}  // namespace belfry::replicas
