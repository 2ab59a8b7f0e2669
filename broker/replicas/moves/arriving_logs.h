// SPDX-License-Identifier: Apache-2.0
//
// Fetches the logs that new settings give to a place (places.h) which this node leads, and decides
// when the place is served. The logs have to be here first, or a topic would have two:
//
//     settings change ─▶ kNot ─▶ all nodes have them ─▶ LeavingLogs there ─ rows ─▶ the store
//                                                 └─ no log is left ─▶ kAll ◀──────────┘
//
// While the old place does not answer, the new one is served kPartly: topics that have arrived go
// on, and others wait. In the node's own store, the topics that are here always go on. A place
// stores the settings for which it is complete, so that its next leader need not ask again.
//
// Lifecycle: Start; BeginStop, then the groups stop, then Stop. Threads: Thread-safe. After Start,
// the thread arriving-logs calls Turn while there is work; the simulation calls Turn itself.
// Ownership: the arguments of the constructor outlive the object.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/observability/logging.h"
#include "broker/replicas/moves/places.h"
#include "broker/replicas/remote/wanted_copies.h"
#include "broker/store/on_demand_worker.h"
#include "broker/store/topic_catalog.h"
#include "broker/store/topic_store.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

// In a place's store, by which settings all its logs are here (TopicStore::Keep).
std::string SettledName(uint32_t place);

class ArrivingLogs {
 public:
  enum class Served : uint8_t { kNot, kPartly, kAll };

  // When the next turn is due.
  enum class Next : uint8_t { kNow, kSoon, kAfterNews };

  ArrivingLogs(Places& cluster, const store::TopicCatalog& topics, const Clock& clock,
               observability::Log& lines)
      : cluster_(cluster), topics_(topics), clock_(clock), lines_(lines) {}
  ~ArrivingLogs() { Stop(); }
  void Start();
  // Ends the turns. One that waits for a group returns only when the group has stopped.
  void BeginStop();
  void Stop();
  // One step for each place that this node leads. Blocks on stores and on other nodes.
  Next Turn();

  // This node leads the group, or keeps these topics alone while there are groups; or does not any
  // more.
  void Lead(uint32_t place);
  void Depose(uint32_t place);
  void OnNewSettings();
  // These settings may hold soon: copies what is large to the places that this node leads.
  // UNAVAILABLE: it is still at it.
  Status Prepare(const CopyRules::Rules& next);
  // They are about to hold: groups whose topics may be others by them are not served until then, or
  // for some seconds. Returns whether all that they were given is stored.
  bool Hold(const CopyRules::Rules& next);

  Served served(uint32_t place) const { return places_.at(place).served; }
  // By which settings all its logs have come (WantedCopies::places).
  uint64_t settled(uint32_t place) const { return places_.at(place).settled; }
  // How often it has begun to be served.
  uint64_t times_served(uint32_t place) const { return places_.at(place).times; }
  // By these settings, no log of the place is elsewhere.
  bool HasAll(uint32_t place, const CopyRules::Rules& rules) const;
  // The same of a group that this node leads, even while Hold keeps it from being served.
  bool IsSettled(uint32_t group, const CopyRules::Rules& rules) const;
  // As HasAll, of all that this node keeps alone, by those that hold.
  bool HasAllAlone() const;
  // Why topics wait; empty: none does.
  std::string problem() const;

 private:
  struct Place {
    std::atomic<Served> served{Served::kNot};
    std::atomic<uint64_t> times{0};
    // See WantedCopies::places.
    std::atomic<uint64_t> settled{0};
    std::atomic<bool> led{false};
    // Large logs have come for the settings with this number, as of then.
    std::atomic<uint64_t> prepared{0};
    std::atomic<Instant> prepared_at{};
    // Not served until then.
    std::atomic<Instant> held_until{};
    // Of the thread: since when nobody answers.
    std::optional<Instant> silent_since{};
    std::string warned_of{};
  };

  enum class Thread : uint8_t { kNotStarted, kIdle, kRunning, kEnding };

  void Wake() BELFRY_REQUIRES(mutex_);
  void Run();
  // Null: another node leads the group, or this node has no store of its own on disk.
  std::shared_ptr<store::TopicStore> LogOf(uint32_t place) const;
  // The other places of the same shard.
  std::vector<uint32_t> SourcesOf(uint32_t place) const;
  // Returns whether it got further.
  bool Settle(uint32_t place);
  // Copies large logs for settings that may hold soon.
  void PreparePlace(uint32_t place, uint64_t wanted);
  // What was copied for settings that do not hold after all goes.
  void DropPrepared();
  // Logs that were to leave stay if the settings say so again.
  void KeepOwn(uint32_t place, store::TopicStore& log) const;
  // All that comes from there.
  bool Fetch(store::TopicStore& log, uint32_t place, uint32_t from, uint64_t wanted);
  Status FetchAhead(uint32_t place, uint64_t wanted);
  store::SettingsFor SettingsNow() const;
  // None: no answer, or this node does not lead the place that asks any more.
  std::optional<peer::v1::LeavingLogs> Ask(uint32_t from, const peer::v1::LookLeaving& question);
  void GoOnWithout(uint32_t place, uint32_t from, const std::string& why);
  void Serve(uint32_t place, Served how);
  uint64_t Wanted(uint32_t place) const;
  bool held(uint32_t place) const { return clock_.Now() < places_.at(place).held_until.load(); }

  Places& cluster_;
  const store::TopicCatalog& topics_;
  const Clock& clock_;
  observability::Log& lines_;
  mutable CopyRules copies_;
  std::array<Place, ShardMap::kPlaces + 1> places_;

  mutable Mutex mutex_;
  Condition changed_;
  Thread thread_ BELFRY_GUARDED_BY(mutex_) = Thread::kNotStarted;
  // Something has changed since the last turn began.
  bool news_ BELFRY_GUARDED_BY(mutex_) = false;
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  // See Prepare.
  std::shared_ptr<const WantedCopies> next_ BELFRY_GUARDED_BY(mutex_);
  Instant next_until_ BELFRY_GUARDED_BY(mutex_);
  // Why that cannot be.
  Status refusal_ BELFRY_GUARDED_BY(mutex_);
  store::OnDemandWorker worker_{"arriving-logs"};
};

}  // namespace belfry::replicas
