// SPDX-License-Identifier: Apache-2.0
//
// Who wants what, for the whole node: for each filter, two counts for every destination. *Routed*
// counts all subscriptions, parked sessions included, and alone decides where a message goes;
// *active* counts those that are attended, and is what outcomes and operators are shown.
//
// Literals live in 64 stripes with a lock each; wildcards and globs share one index under a
// reader-writer lock that publishers skip while there are none.
//
// In a cluster the node's peers are destinations, too: their interest is Set as they tell it. What
// this node's own reactors want together (own interest) is gathered as it changes, for the peers.
//
// Threads: Thread-safe. Locks are short, and leaves except for own_changes_mutex_. A change is
// visible to every later Match.
#pragma once

#include <absl/container/btree_set.h>

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <functional>
#include <vector>

#include "broker/core/node/destination.h"
#include "broker/core/node/interest_entry.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/sharded_mutex.h"
#include "common/topic/filter.h"
#include "common/topic/filter_index.h"
#include "common/topic/topic.h"

namespace belfry::core {

// A set of destinations as bits.
class DestinationSet {
 public:
  // 64 reactors and 192 peers: a full mesh ends well before that.
  static constexpr size_t kMax = 256;

  void Add(DestinationId id) { words_[id / 64] |= uint64_t{1} << (id % 64); }
  bool Contains(DestinationId id) const { return words_[id / 64] >> (id % 64) & 1; }
  // Those with a lower number.
  DestinationSet Below(DestinationId end) const {
    DestinationSet below;
    ForEach([&](DestinationId id) {
      if (id < end) below.Add(id);
    });
    return below;
  }
  bool empty() const { return (words_[0] | words_[1] | words_[2] | words_[3]) == 0; }
  template <class Visit>
  void ForEach(Visit&& visit) const {
    for (size_t w = 0; w < words_.size(); ++w) {
      for (uint64_t word = words_[w]; word != 0; word &= word - 1) {
        visit(static_cast<DestinationId>(w * 64 + static_cast<size_t>(std::countr_zero(word))));
      }
    }
  }

 private:
  std::array<uint64_t, kMax / 64> words_{};
};

// What all reactors of this node together want of one filter. No counts: nothing any more.
struct OwnInterest {
  Filter filter;
  InterestCounts counts;
};

// How far a walk through the table has gone; a new one begins at the beginning.
struct InterestWalk {
  size_t part = 0;
  // The last part: patterns that are still to come.
  std::vector<Filter> patterns{};
};

class InterestTable {
 public:
  // `reactors`: destinations below this number are this node's own.
  explicit InterestTable(DestinationId reactors) : reactors_(reactors) {}

  DestinationId reactors() const { return reactors_; }

  // Changes the counts of one filter for one destination. Counts never go below zero: that is a
  // bug. Returns the table's version with the change in it. A Match that has seen the change is of
  // at least that version; one of at least that version is followed, on its thread, by those alone
  // that see it.
  uint64_t Change(FilterView filter, DestinationId destination, InterestDelta delta);

  struct Match {
    DestinationSet destinations;
    // Active subscriptions with a matching filter, and nodes that have one (this node counts as
    // one).
    uint32_t subscribers = 0;
    uint32_t nodes = 0;
    uint64_t version = 0;
  };
  Match Find(std::string_view topic) const { return Find(topic, TopicHash(topic)); }
  // The same for a caller that has the TopicHash of the topic already.
  Match Find(std::string_view topic, uint64_t hash) const;
  // While this number stays, Find gives the same for topics with that hash, but for the version.
  // Takes no lock. It has changed by the time that the version has.
  uint64_t Generation(uint64_t hash) const {
    return generations_[StripeOf(hash)].load(std::memory_order_acquire) +
           common_generation_.load(std::memory_order_acquire);
  }

  // The literal filters with any interest, in kParts parts of about the same size: visit(text) in
  // order, from `first` on, while it returns true. Publishers to topics of that part wait
  // meanwhile, so it must be short.
  static constexpr size_t kParts = 64;
  template <class Visit>
  void ForEachLiteral(size_t part, std::string_view first, Visit&& visit) const {
    const Stripe& stripe = stripes_[part];
    MutexLock lock(stripe.mutex);
    auto at = stripe.ordered.lower_bound(first);
    while (at != stripe.ordered.end() && visit((*at)->text())) ++at;
  }

  // As ForEachLiteral, all that have this prefix and an active subscription anywhere.
  template <class Visit>
  void ForEachActiveLiteral(size_t part, std::string_view prefix, Visit&& visit) const {
    const Stripe& stripe = stripes_[part];
    MutexLock lock(stripe.mutex);
    for (auto at = stripe.ordered.lower_bound(prefix);
         at != stripe.ordered.end() && (*at)->text().starts_with(prefix); ++at) {
      if (ActiveIn((*at)->value) != 0) visit((*at)->text());
    }
  }
  // Active subscriptions with this very filter, on all nodes that are there.
  uint32_t ActiveOf(FilterView filter) const;
  // Active subscriptions to this very topic: on nodes that are there, and as last reported by nodes
  // that are away.
  struct Subscribers {
    uint32_t active = 0;
    uint32_t away = 0;
  };
  Subscribers SubscribersOf(std::string_view topic) const;
  // Filters of that kind, patterns all, that have one.
  size_t CountActive(FilterKind kind) const;

  // Filters with any interest.
  size_t size() const;
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // ---- For a cluster.

  // Returns a version that is greater than that of every change so far.
  uint64_t NextVersion() { return version_.fetch_add(1, std::memory_order_acq_rel) + 1; }

  // Before the first subscription, once; without it nothing below may be called. Versions begin
  // with 1 then, so that peers can say 0 for none. `on_change` is called when own interest changes
  // for the first time after a TakeChanges: on the thread that changes it, outside every lock.
  void JoinCluster(std::function<void()> on_change);

  // What a peer wants of one filter, in absolute counts; returns the version as Change does. All
  // calls for one peer come from one thread.
  uint64_t Set(FilterView filter, DestinationId peer, InterestCounts counts);
  // Routes the filter's messages to the peer from now on, without counting a new subscriber.
  void AddRoute(FilterView filter, DestinationId peer);
  // The peer is away: its subscribers are not counted as active, though messages still gather for
  // it.
  void SetAway(DestinationId peer, bool away) {
    if (away_[peer].exchange(away, std::memory_order_relaxed) != away) Renew(common_generation_);
  }
  // A link has broken. Its peer may have subscribers since a little earlier that the table lacks.
  void NoteBrokenLink(Instant now) { link_broke_at_.store(now, std::memory_order_relaxed); }
  // Instant(): none has.
  Instant link_broke_at() const { return link_broke_at_.load(std::memory_order_relaxed); }
  // Filters that a peer wants; on its thread, too.
  size_t FiltersOf(DestinationId peer) const { return filters_[peer]; }
  // The peer begins to tell everything anew. What it wanted stays until ForgetOld.
  void BeginResync(DestinationId peer) { ++resyncs_[peer]; }
  // Forgets what the peer has not told again since BeginResync, so all of it if it told nothing.
  // One bounded step; false: that was the last. A walk that is under way when the next resync
  // begins is given up.
  bool ForgetOld(DestinationId peer, InterestWalk* walk);

  // Appends the next part of all own interest; false: that was the last. What changes during the
  // walk may or may not be in it, and is in TakeChanges.
  bool ReadOwn(InterestWalk* walk, std::vector<OwnInterest>* own);
  // Appends own interest that has changed since it was taken, and returns a version up to which
  // every change of that kind is in what was taken. kRouted: only where `routed` became zero or
  // ceased to be; that decides where messages go, so peers are told at once. kAll: counts, too.
  // No later change is in it.
  // Changes are gathered from the first ReadOwn on: a node without peers need not pay for that.
  enum class Changes : uint8_t { kRouted, kAll };
  uint64_t TakeChanges(Changes which, std::vector<OwnInterest>* changes);

  // ---- For a relay, which subscribes elsewhere to all that any node wants.

  // Before the first SetWatched, once. While the table is watched, `on_change` is called for the
  // first change after a TakeWanted: on the thread that changes it, outside every lock.
  void Watch(std::function<void()> on_change) { on_watched_change_ = std::move(on_change); }
  void SetWatched(bool watched) { watched_.store(watched); }
  struct Wanted {
    Filter filter;
    bool is_wanted = true;
  };
  // As ReadOwn, for the filters with any interest.
  bool ReadWanted(InterestWalk* walk, std::vector<Wanted>* wanted) const;
  // Appends the filters that have got their first interest or lost their last, each in its order.
  // Returns a version up to which every such change is in what was taken.
  uint64_t TakeWanted(std::vector<Wanted>* changes);

 private:
  // Filters whose own counts have changed, some perhaps twice.
  struct Gathered {
    std::vector<Filter> routed;
    std::vector<Filter> counts;
    bool Has(Changes which) const {
      return !routed.empty() || (which == Changes::kAll && !counts.empty());
    }
  };
  using Literal = LiteralIndex<InterestEntry>::Entry;
  struct ByText {
    using is_transparent = void;
    static std::string_view Of(std::string_view text) { return text; }
    static std::string_view Of(const Literal* literal) { return literal->text(); }
    bool operator()(const auto& one, const auto& other) const { return Of(one) < Of(other); }
  };
  struct Stripe {
    mutable Mutex mutex;
    LiteralIndex<InterestEntry> literals BELFRY_GUARDED_BY(mutex);
    // The same in order, for lists.
    absl::btree_set<const Literal*, ByText> ordered BELFRY_GUARDED_BY(mutex);
    Gathered gathered BELFRY_GUARDED_BY(mutex);
    std::vector<Wanted> wanted BELFRY_GUARDED_BY(mutex);

    void Erase(std::string_view text) BELFRY_REQUIRES(mutex) {
      ordered.erase(text);
      literals.Erase(text);
    }
  };

  class Gatherer;

  // The top bits: the stripe's own table uses the low ones.
  static size_t StripeOf(uint64_t hash) { return hash >> 58; }
  // After the change.
  static void Renew(std::atomic<uint64_t>& generation) {
    generation.fetch_add(1, std::memory_order_acq_rel);
  }

  // `own`: it is own interest that changes.
  template <class Update>
  uint64_t Apply(FilterView filter, bool own, Update&& update);
  template <class Update>
  void ApplyTo(InterestEntry& entry, FilterView filter, Gathered* gathered, Update&& update);
  template <class FindEntry>
  void Take(Changes which, Gathered& gathered, std::vector<OwnInterest>* changes,
            FindEntry&& find) const;
  std::vector<Filter> NextPatterns(InterestWalk* walk) const;
  // Under the lock of `changes`.
  void NoteWanted(FilterView filter, bool is_wanted, std::vector<Wanted>& changes) const;
  void TellWatcher();
  uint32_t ActiveIn(const InterestEntry& entry) const;

  const DestinationId reactors_;
  std::array<Stripe, kParts> stripes_;
  mutable ShardedMutex patterns_mutex_;
  FilterIndex<InterestEntry> patterns_ BELFRY_GUARDED_BY(patterns_mutex_);
  std::atomic<size_t> pattern_count_{0};
  // Counts changes. Raised under the lock of what changes, read after the last lock of a Find.
  std::atomic<uint64_t> version_{0};
  // Count the changes of each stripe, and of what concerns all topics: patterns, peers that are
  // away.
  std::array<std::atomic<uint64_t>, kParts> generations_{};
  std::atomic<uint64_t> common_generation_{0};

  // In a cluster.
  std::function<void()> on_change_;
  std::atomic<bool> change_told_{false};
  // Shared by changes of own interest, and exclusive in TakeChanges. Taken before the other locks.
  ShardedMutex own_changes_mutex_;
  // Read under the lock of what changes, so that a change is in a walk that has begun or gathered.
  std::atomic<bool> gathers_{false};
  Gathered gathered_patterns_ BELFRY_GUARDED_BY(patterns_mutex_);
  // By destination, for its one thread: how many there have been; what it wants.
  std::array<uint16_t, DestinationSet::kMax> resyncs_{};
  std::array<uint32_t, DestinationSet::kMax> filters_{};
  std::array<std::atomic<bool>, DestinationSet::kMax> away_{};
  std::atomic<Instant> link_broke_at_{Instant()};

  // For a relay.
  std::function<void()> on_watched_change_;
  std::atomic<bool> watched_{false};
  std::atomic<bool> watcher_told_{false};
  std::vector<Wanted> wanted_patterns_ BELFRY_GUARDED_BY(patterns_mutex_);
};

}  // namespace belfry::core
