// SPDX-License-Identifier: Apache-2.0
//
// Removes ephemeral keys when their holder is gone. A holder is a client process, and is present
// while any node has an active subscription to its holder topic (client_topics.h). The interest
// table already tracks that, so idle holders cause no traffic and no writes.
//
//     a log stores an ephemeral key ──── Note ─────┬─▶ holders and their topics
//     a log opens with ephemeral keys ── Discover ─┘     │ Sweep: absent for leave_after
//                                                        ▼
//                                           read the keys, and append their releases
//
// Each release is conditional on its entry being unchanged, and a write marks its holder as
// present. A holder that returns during a sweep therefore keeps what it has written since. A node
// that becomes a log's leader counts absence from that moment.
//
// Lifecycle: Start once clients can connect; Stop before they no longer can, and before the logs
// are destroyed. Threads: Thread-safe. After Start, the thread holder-watch sweeps while there are
// holders; tests call Sweep themselves. Ownership: the constructor's arguments outlive the object.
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
#include "broker/store/entries/lease_queues.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"

namespace belfry::store {

class HolderWatch {
 public:
  using Topic = Ref<const core::ReplayTopic>;

  // `failover` is how long a client needs to notice that its node is unresponsive or partitioned.
  // If that node is unreachable, the client's keys stay that much longer.
  HolderWatch(const core::InterestTable& interest, const Clock& clock, Duration failover)
      : interest_(interest), clock_(clock), failover_(failover) {}
  ~HolderWatch() { Stop(); }
  void Start();
  void Stop();

  // Records that the topic is about to store an ephemeral key of this holder at `offset`.
  void Note(const core::Hold& hold, const Topic& topic, core::Offset offset);
  // Schedules a search for the holders of a topic's existing ephemeral keys. The topic must be
  // ready for reads.
  void Discover(const Topic& topic);
  // Checks every holder, and releases the keys of those that are gone. Blocks on the logs.
  void Sweep();

  // Counts the holders that have, or have had, ephemeral keys in logs that this node leads.
  uint64_t holders() const;
  LeaseQueues& lease_queues() { return lease_queues_; }
  // Counts the holders whose keys were released because the holder was gone.
  uint64_t gone_total() const { return gone_total_; }

 private:
  enum class Thread : uint8_t { kNotStarted, kIdle, kRunning, kStopped };
  struct HeldIn {
    Topic topic;
    // Offset of the holder's last write in this topic.
    core::Offset offset = 0;
  };
  struct Holder {
    enum class State : uint8_t {
      kPresent,
      kAbsent,
      // The holder may be on a node that is unavailable.
      kUnreachable,
      // A link broke around the time the holder disappeared, so it may have moved to a node that
      // had just been partitioned away.
      kMayBeStranded,
      // The holder's keys are being released.
      kGone,
    };
    std::string name;
    Duration leave_after{0};
    State state = State::kPresent;
    // False if only the holder's keys are known, so it may be on a node unknown to this one.
    bool seen = false;
    // The number of sessions that the holder had on unavailable nodes when it was last active
    // elsewhere. Those sessions are stale.
    uint32_t stale_sessions = 0;
    Instant absent_since{};
    Duration absent_for{0};
    bool counted_as_gone = false;
    // Topics in which the holder has written. Some may no longer have its keys, or may have another
    // leader by now.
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
  // Time of the last sweep. Only Sweep uses it, so it needs no lock.
  Instant swept_{};

  mutable Mutex mutex_;
  Condition stopping_;
  Thread thread_ BELFRY_GUARDED_BY(mutex_) = Thread::kNotStarted;
  // Holders by Hold::text.
  std::map<std::string, Holder, std::less<>> holders_ BELFRY_GUARDED_BY(mutex_);
  std::vector<Topic> undiscovered_ BELFRY_GUARDED_BY(mutex_);
  OnDemandWorker worker_{"holder-watch"};
};

}  // namespace belfry::store
