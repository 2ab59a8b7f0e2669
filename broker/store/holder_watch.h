// SPDX-License-Identifier: Apache-2.0
//
// Removes held values when their holder is gone. A holder is a client process; it is there while
// any node has an active subscription to its topic (client_topics.h). The interest table knows
// that already, so idle holders cause no traffic and no writes.
//
//     a log stores a held value ─ Note ─▶ holder, topics ─ Sweep: absent for leave_after ─▶ reads
//     a log opens with held values ─ Discover ─┘       the values, and appends their releases
//
// Each release has the condition that its value is unchanged, and a holder that writes is there. So
// a holder that returns during a sweep keeps what it has written since. A node that begins to lead
// a log counts the time from then.
//
// Lifecycle: Start when clients can connect; Stop before they cannot any more, and before the logs
// go. Threads: Thread-safe. After Start the thread holder-watch sweeps while there are holders;
// tests call Sweep themselves. Ownership: the arguments of the constructor outlive the object.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/value_change.h"
#include "broker/core/node/interest_table.h"
#include "broker/core/replay/message_log.h"
#include "broker/store/lease_queues.h"
#include "broker/store/on_demand_worker.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::store {

class HolderWatch {
 public:
  using Topic = Ref<const core::ReplayTopic>;

  // `failover`: how long a client needs to notice that its node is silent or partitioned. Its
  // values stay so much longer if that node cannot be reached.
  HolderWatch(const core::InterestTable& interest, const Clock& clock, Duration failover)
      : interest_(interest), clock_(clock), failover_(failover) {}
  ~HolderWatch() { Stop(); }
  void Start();
  void Stop();

  // The topic is about to store a value of this holder at `offset`.
  void Note(const core::Hold& hold, const Topic& topic, core::Offset offset);
  // The topic has held values from before. It has to answer reads.
  void Discover(const Topic& topic);
  // Blocks on the logs.
  void Sweep();

  // Client processes that have held values in logs which this node leads, or have had some.
  uint64_t holders() const;
  // How many of them were gone and have lost values.
  LeaseQueues& lease_queues() { return lease_queues_; }
  uint64_t gone_total() const { return gone_total_; }

 private:
  enum class Thread : uint8_t { kNotStarted, kIdle, kRunning, kStopped };
  struct HeldIn {
    Topic topic;
    // Of the holder's last value there.
    core::Offset offset = 0;
  };
  struct Holder {
    enum class State : uint8_t {
      kThere,
      kAbsent,
      // It was last seen on a node that is away.
      kUnreachable,
      // A link broke when it went, so it may have moved to a node that was cut off just before.
      kMayBeStranded,
      // Its values are being removed.
      kGone,
    };
    std::string name;
    Duration leave_after{0};
    State state = State::kThere;
    // False: only its values are known, so it may be on a node that this one has never heard of.
    bool seen = false;
    // Earlier sessions that nodes which are away still counted while it was there.
    uint32_t stale_sessions = 0;
    Instant absent_since{};
    Duration absent_for{0};
    bool counted_as_gone = false;
    // Some may have none of its values any more, or be led by another node by now.
    std::map<const core::ReplayTopic*, HeldIn> topics{};
    size_t prune_at = 0;
  };
  // Holders that are gone, by their Hold::text.
  using Gone = std::set<std::string, std::less<>>;

  void Wake() BELFRY_REQUIRES(mutex_);
  void Run();
  void Observe(Holder& holder, Duration elapsed) const;
  void FindHolders(const Topic& topic);
  void Release(const Topic& topic, const Gone& gone);

  const core::InterestTable& interest_;
  const Clock& clock_;
  const Duration failover_;
  std::atomic<uint64_t> gone_total_{0};
  LeaseQueues lease_queues_;
  // Of the sweeps.
  Instant swept_{};

  mutable Mutex mutex_;
  Condition stopping_;
  Thread thread_ BELFRY_GUARDED_BY(mutex_) = Thread::kNotStarted;
  // By Hold::text.
  std::map<std::string, Holder, std::less<>> holders_ BELFRY_GUARDED_BY(mutex_);
  std::vector<Topic> undiscovered_ BELFRY_GUARDED_BY(mutex_);
  OnDemandWorker worker_{"holder-watch"};
};

}  // namespace belfry::store
