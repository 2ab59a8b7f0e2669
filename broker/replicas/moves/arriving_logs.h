// SPDX-License-Identifier: Apache-2.0
//
// The destination of log moves. Fetches the logs that new settings assign to a place (places.h)
// that this node leads, and decides when the place is served. The logs must arrive first, or a
// topic would have two:
//
//     settings change ─▶ kNot ─▶ all nodes agree ─▶ import rows from each source's LeavingLogs
//                                                     └─ no log is left ─▶ kAll
//
// While the source does not respond, the destination is served kPartly: topics that have arrived
// continue, and the others wait. In a home, topics that are already present always continue. A
// place persists the settings for which it is complete, so that its next leader need not ask again.
//
// Lifecycle: Start; BeginStop, then the shards stop, then Stop. Threads: Thread-safe. After Start,
// the thread arriving-logs calls Turn while there is work; the simulation calls Turn itself.
// Ownership: the constructor's arguments outlive the object.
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
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/on_demand_worker.h"

namespace belfry::replicas {

// Returns the key (TopicStore::Keep) under which a place persists ArrivingLogs::settled.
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
  // Starts no further turn. A turn that is blocked on a shard returns only when the shard stops.
  void BeginStop();
  void Stop();
  // Takes one step for each place that this node leads. Blocks on stores and on other nodes.
  Next Turn();

  // Records that this node leads the place. A node leads its homes once other places can hold their
  // logs. Depose reverses this.
  void Lead(uint32_t place);
  void Depose(uint32_t place);
  void OnNewSettings();
  // Fetches large logs in advance for the pending settings `next`, into the places that this node
  // leads. Returns UNAVAILABLE until that is done.
  Status Prepare(const PlacementCache::Rules& next);
  // Pauses the shards whose topics may change under `next`, until `next` takes effect or a few
  // seconds pass. Returns true once those shards have no writes in flight.
  bool Hold(const PlacementCache::Rules& next);

  // Pauses a shard for a transfer of its leadership, until Depose or until `time` has passed.
  void Pause(uint32_t group, Duration time);

  Served served(uint32_t place) const { return places_.at(place).served; }
  // Returns the fingerprint (WantedPlacement::places) of the settings for which the place is
  // complete.
  uint64_t settled(uint32_t place) const { return places_.at(place).settled; }
  // Counts how often the place has started to be served.
  uint64_t times_served(uint32_t place) const { return places_.at(place).times; }
  // Returns true if no log that `rules` assign to the place can still be elsewhere.
  bool HasAll(uint32_t place, const PlacementCache::Rules& rules) const;
  // Like HasAll for a shard that this node leads, but also true while Hold pauses the shard.
  bool IsSettled(uint32_t group, const PlacementCache::Rules& rules) const;
  // Like HasAll for all of this node's single-replica logs, under the current settings.
  bool HasAllHomeLogs() const;
  // Describes why topics are paused. Empty if none is.
  std::string problem() const;

 private:
  struct Place {
    std::atomic<Served> served{Served::kNot};
    std::atomic<uint64_t> times{0};
    // See WantedPlacement::places.
    std::atomic<uint64_t> settled{0};
    std::atomic<bool> led{false};
    // The settings fingerprint for which large logs were fetched in advance, and when.
    std::atomic<uint64_t> prepared{0};
    std::atomic<Instant> prepared_at{};
    // The ends of the pauses that Hold and Pause imposed.
    std::atomic<Instant> held_until{};
    std::atomic<Instant> paused_until{};
    // When fetching began to fail, and the last reason logged. Only Turn uses these two.
    std::optional<Instant> silent_since{};
    std::string warned_of{};
  };

  enum class Thread : uint8_t { kNotStarted, kIdle, kRunning, kEnding };

  void Wake() BELFRY_REQUIRES(mutex_);
  void Run();
  // Returns null if another node leads the shard, or if this node has no disk store of its own.
  std::shared_ptr<store::TopicStore> LogOf(uint32_t place) const;
  // Returns the places that may hold logs for `place`: the others of its hash bucket, and a
  // restored backup.
  std::vector<uint32_t> SourcesOf(uint32_t place) const;
  // Fetches the place's logs from all sources. Returns true if the place is now fully served.
  bool Settle(uint32_t place);
  // Fetches large logs in advance for pending settings.
  void PreparePlace(uint32_t place, uint64_t wanted);
  // Deletes the logs that were fetched in advance for a change that was abandoned.
  void DropPrepared();
  // Reopens the sealed logs that the current settings assign to this place again.
  void KeepOwn(uint32_t place, store::TopicStore& log) const;
  // Fetches the logs that `from` has for `place`. Returns true if none is left there.
  bool Fetch(store::TopicStore& log, uint32_t place, uint32_t from, uint64_t wanted);
  Status FetchAhead(uint32_t place, uint64_t wanted);
  // A node that was restored from a copy of its directory can have old logs of topics that have
  // moved to the shard `from` since. They would stand in the way of the topics' return.
  void AddRestored(const store::TopicStore& log, uint32_t from,
                   peer::v1::LookLeaving& question) const;
  void DeleteSuperseded(store::TopicStore& log, const peer::v1::LeavingLogs& answer);
  store::SettingsFor SettingsNow() const;
  // Blocks for the answer. Returns nullopt if none comes, or if this node stops leading the
  // destination.
  std::optional<peer::v1::LeavingLogs> Ask(uint32_t from, const peer::v1::LookLeaving& question);
  // Records a failed fetch. After kOwnerPatience, reports it and serves the place kPartly.
  void OnFetchFailed(uint32_t place, uint32_t from, const std::string& why);
  void Serve(uint32_t place, Served how);
  uint64_t Wanted(uint32_t place) const;
  bool held(uint32_t place) const {
    const Place& one = places_.at(place);
    const Instant now = clock_.Now();
    return now < one.held_until.load() || now < one.paused_until.load();
  }

  Places& cluster_;
  const store::TopicCatalog& topics_;
  const Clock& clock_;
  observability::Log& lines_;
  mutable PlacementCache copies_;
  std::array<Place, ShardMap::kPlaces + 1> places_;

  mutable Mutex mutex_;
  Condition changed_;
  Thread thread_ BELFRY_GUARDED_BY(mutex_) = Thread::kNotStarted;
  // True if something has changed since the last turn began.
  bool news_ BELFRY_GUARDED_BY(mutex_) = false;
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  // The pending settings (Prepare), valid until `next_until_`.
  std::shared_ptr<const WantedPlacement> next_ BELFRY_GUARDED_BY(mutex_);
  Instant next_until_ BELFRY_GUARDED_BY(mutex_);
  // The error from fetching in advance, for the next Prepare to return.
  Status refusal_ BELFRY_GUARDED_BY(mutex_);
  OnDemandWorker worker_{"arriving-logs"};
};

}  // namespace belfry::replicas
