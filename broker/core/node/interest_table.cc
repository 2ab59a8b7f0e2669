// SPDX-License-Identifier: Apache-2.0
#include "broker/core/node/interest_table.h"

#include <utility>
#include <vector>

#include "common/check.h"
#include "common/topic/topic.h"

namespace belfry::core {
namespace {

// Filters forgotten, and patterns looked at, while a lock is held: well below a millisecond.
constexpr size_t kFiltersPerStep = 1024;

// Of what is locked where they are made; of a lambda the compiler could not tell.
struct LiteralFinder {
  LiteralIndex<InterestEntry>* literals;
  InterestEntry* operator()(const Filter& filter) const { return literals->Find(filter.text); }
};
struct PatternFinder {
  FilterIndex<InterestEntry>* patterns;
  InterestEntry* operator()(const Filter& filter) const { return patterns->Find(filter); }
};

}  // namespace

// Adds up what the matching entries say.
class InterestTable::Gatherer {
 public:
  Gatherer(const InterestTable& table, Match& match) : table_(table), match_(match) {}

  void Add(const InterestEntry& entry) {
    entry.ForEach([this](const InterestEntry::Part& part) { Add(part); });
  }
  void Finish() {
    match_.nodes = local_active_ ? 1 : 0;
    active_peers_.ForEach([&](DestinationId) { ++match_.nodes; });
  }

 private:
  void Add(const InterestEntry::Part& part) {
    if (part.counts.routed != 0) match_.destinations.Add(part.destination);
    if (part.counts.active == 0 || table_.away_[part.destination].load(std::memory_order_relaxed)) {
      return;
    }
    match_.subscribers += part.counts.active;
    if (part.destination < table_.reactors_) {
      local_active_ = true;
    } else {
      active_peers_.Add(part.destination);
    }
  }

  const InterestTable& table_;
  Match& match_;
  bool local_active_ = false;
  DestinationSet active_peers_;
};

// ---- changes

uint64_t InterestTable::Change(FilterView filter, DestinationId destination, InterestDelta delta) {
  BELFRY_CHECK(destination < DestinationSet::kMax);
  const bool own = destination < reactors_;
  uint64_t version = 0;
  {
    ShardedMutex::Reader lock(own_changes_mutex_, destination);
    version = Apply(filter, own, [&](InterestEntry& entry) { entry.Change(destination, delta); });
  }
  TellWatcher();
  if (!own || on_change_ == nullptr) return version;
  // Read first, for it is nearly always told already.
  if (!change_told_.load(std::memory_order_relaxed) && !change_told_.exchange(true)) {
    on_change_();
  }
  return version;
}

uint64_t InterestTable::Set(FilterView filter, DestinationId peer, InterestCounts counts) {
  BELFRY_CHECK(on_change_ != nullptr && peer >= reactors_ && peer < DestinationSet::kMax);
  const uint64_t version = Apply(filter, /*own=*/false, [&](InterestEntry& entry) {
    if (entry.Set(peer, counts, resyncs_[peer])) ++filters_[peer];
    if (counts.none()) --filters_[peer];
  });
  TellWatcher();
  return version;
}

void InterestTable::AddRoute(FilterView filter, DestinationId peer) {
  BELFRY_CHECK(on_change_ != nullptr && peer >= reactors_ && peer < DestinationSet::kMax);
  Apply(filter, /*own=*/false, [&](InterestEntry& entry) {
    if (entry.AddRoute(peer, resyncs_[peer])) ++filters_[peer];
  });
  TellWatcher();
}

template <class Update>
uint64_t InterestTable::Apply(FilterView filter, bool own, Update&& update) {
  if (filter.kind == FilterKind::kLiteral) {
    const size_t part = StripeOf(TopicHash(filter.text));
    Stripe& stripe = stripes_[part];
    MutexLock lock(stripe.mutex);
    bool is_new = false;
    auto& literal = *stripe.literals.FindOrInsertEntry(filter.text, &is_new);
    InterestEntry& entry = literal.value;
    if (is_new) stripe.ordered.insert(&literal);
    const bool gather = own && gathers_.load(std::memory_order_relaxed);
    ApplyTo(entry, filter, gather ? &stripe.gathered : nullptr, update);
    if (is_new != entry.empty()) NoteWanted(filter, is_new, stripe.wanted);
    if (entry.empty()) stripe.Erase(filter.text);
    Renew(generations_[part]);
    return version_.fetch_add(1, std::memory_order_acq_rel) + 1;
  }
  ShardedMutex::Writer lock(patterns_mutex_);
  InterestEntry& entry = *patterns_.FindOrInsert(filter);
  const bool is_new = entry.empty();
  const bool gather = own && gathers_.load(std::memory_order_relaxed);
  ApplyTo(entry, filter, gather ? &gathered_patterns_ : nullptr, update);
  if (is_new != entry.empty()) NoteWanted(filter, is_new, wanted_patterns_);
  if (entry.empty()) patterns_.Erase(filter);
  pattern_count_.store(patterns_.size(), std::memory_order_release);
  Renew(common_generation_);
  return version_.fetch_add(1, std::memory_order_acq_rel) + 1;
}

template <class Update>
void InterestTable::ApplyTo(InterestEntry& entry, FilterView filter, Gathered* gathered,
                            Update&& update) {
  if (gathered == nullptr) return update(entry);
  const bool was_routed = entry.Sum(reactors_).routed != 0;
  update(entry);
  if ((entry.Sum(reactors_).routed != 0) != was_routed) {
    if (!std::exchange(entry.routed_gathered, true)) gathered->routed.emplace_back(filter);
  } else if (!entry.routed_gathered && !std::exchange(entry.counts_gathered, true)) {
    gathered->counts.emplace_back(filter);
  }
}

// ---- matching

InterestTable::Match InterestTable::Find(std::string_view topic, uint64_t hash) const {
  Match match;
  Gatherer gatherer(*this, match);
  {
    const Stripe& stripe = stripes_[StripeOf(hash)];
    MutexLock lock(stripe.mutex);
    if (const InterestEntry* entry = stripe.literals.Find(topic, hash); entry != nullptr)
      gatherer.Add(*entry);
  }
  if (pattern_count_.load(std::memory_order_acquire) != 0) {
    ShardedMutex::Reader lock(patterns_mutex_, StripeOf(hash));
    patterns_.Match(topic, [&](const InterestEntry& entry) { gatherer.Add(entry); });
  }
  gatherer.Finish();
  match.version = version_.load(std::memory_order_acquire);
  return match;
}

uint32_t InterestTable::ActiveIn(const InterestEntry& entry) const {
  uint32_t active = 0;
  entry.ForEach([&](const InterestEntry::Part& part) {
    if (!away_[part.destination].load(std::memory_order_relaxed)) active += part.counts.active;
  });
  return active;
}

uint32_t InterestTable::ActiveOf(FilterView filter) const {
  const auto active = [this](const InterestEntry* entry) {
    return entry == nullptr ? 0 : ActiveIn(*entry);
  };
  if (filter.kind == FilterKind::kLiteral) {
    const Stripe& stripe = stripes_[StripeOf(TopicHash(filter.text))];
    MutexLock lock(stripe.mutex);
    return active(stripe.literals.Find(filter.text));
  }
  ShardedMutex::Reader lock(patterns_mutex_);
  return active(patterns_.Find(filter));
}

InterestTable::Subscribers InterestTable::SubscribersOf(std::string_view topic) const {
  Subscribers subscribers;
  const Stripe& stripe = stripes_[StripeOf(TopicHash(topic))];
  MutexLock lock(stripe.mutex);
  const InterestEntry* const entry = stripe.literals.Find(topic);
  if (entry == nullptr) return subscribers;
  entry->ForEach([&](const InterestEntry::Part& part) {
    const bool is_away = away_[part.destination].load(std::memory_order_relaxed);
    (is_away ? subscribers.away : subscribers.active) += part.counts.active;
  });
  return subscribers;
}

size_t InterestTable::CountActive(FilterKind kind) const {
  size_t count = 0;
  ShardedMutex::Reader lock(patterns_mutex_);
  patterns_.ForEach([&](FilterView filter, const InterestEntry& entry) {
    if (filter.kind == kind && ActiveIn(entry) != 0) ++count;
  });
  return count;
}

size_t InterestTable::size() const {
  size_t size = pattern_count_.load(std::memory_order_acquire);
  for (const Stripe& stripe : stripes_) {
    MutexLock lock(stripe.mutex);
    size += stripe.literals.size();
  }
  return size;
}

// ---- in a cluster

void InterestTable::JoinCluster(std::function<void()> on_change) {
  BELFRY_CHECK(on_change_ == nullptr && version() == 0);
  on_change_ = std::move(on_change);
  version_.store(1, std::memory_order_release);
}

// Their index cannot be left in the middle and entered again, so their names are copied first.
std::vector<Filter> InterestTable::NextPatterns(InterestWalk* walk) const {
  if (walk->part == kParts) {
    ++walk->part;
    ShardedMutex::Reader lock(patterns_mutex_);
    patterns_.ForEach(
        [&](FilterView filter, const InterestEntry&) { walk->patterns.emplace_back(filter); });
  }
  std::vector<Filter> next;
  for (; next.size() < kFiltersPerStep && !walk->patterns.empty(); walk->patterns.pop_back()) {
    next.push_back(std::move(walk->patterns.back()));
  }
  return next;
}

bool InterestTable::ForgetOld(DestinationId peer, InterestWalk* walk) {
  const auto is_old = [&, resync = resyncs_[peer]](const InterestEntry& entry) {
    bool old = false;
    entry.ForEach([&](const InterestEntry::Part& part) {
      old = old || (part.destination == peer && part.resync != resync);
    });
    return old;
  };
  if (walk->part < kParts) {
    Stripe& stripe = stripes_[walk->part];
    MutexLock lock(stripe.mutex);
    // The entries' own texts.
    std::vector<std::string_view> old;
    stripe.literals.ForEach([&](std::string_view text, const InterestEntry& entry) {
      if (old.size() < kFiltersPerStep && is_old(entry)) old.push_back(text);
    });
    for (const std::string_view text : old) {
      InterestEntry& entry = *stripe.literals.Find(text);
      entry.Set(peer, {}, 0);
      --filters_[peer];
      if (!entry.empty()) continue;
      NoteWanted({FilterKind::kLiteral, text}, false, stripe.wanted);
      stripe.Erase(text);
    }
    Renew(generations_[walk->part]);
    if (old.size() < kFiltersPerStep) ++walk->part;
    return true;
  }
  const std::vector<Filter> patterns = NextPatterns(walk);
  ShardedMutex::Writer lock(patterns_mutex_);
  for (const Filter& filter : patterns) {
    InterestEntry* const entry = patterns_.Find(filter);
    if (entry == nullptr || !is_old(*entry)) continue;
    entry->Set(peer, {}, 0);
    --filters_[peer];
    if (!entry->empty()) continue;
    NoteWanted(filter, false, wanted_patterns_);
    patterns_.Erase(filter);
  }
  pattern_count_.store(patterns_.size(), std::memory_order_release);
  Renew(common_generation_);
  return !walk->patterns.empty();
}

bool InterestTable::ReadOwn(InterestWalk* walk, std::vector<OwnInterest>* own) {
  const auto read = [&](FilterView filter, const InterestEntry& entry) {
    const InterestCounts counts = entry.Sum(reactors_);
    if (!counts.none()) own->push_back({Filter(filter), counts});
  };
  gathers_.store(true, std::memory_order_relaxed);
  if (walk->part < kParts) {
    const Stripe& stripe = stripes_[walk->part++];
    MutexLock lock(stripe.mutex);
    stripe.literals.ForEach([&](std::string_view text, const InterestEntry& entry) {
      read({FilterKind::kLiteral, text}, entry);
    });
    return true;
  }
  const std::vector<Filter> patterns = NextPatterns(walk);
  ShardedMutex::Reader lock(patterns_mutex_);
  for (const Filter& filter : patterns) {
    if (const InterestEntry* const entry = patterns_.Find(filter)) read(filter, *entry);
  }
  return !walk->patterns.empty();
}

uint64_t InterestTable::TakeChanges(Changes which, std::vector<OwnInterest>* changes) {
  // A peer would count a subscription that is younger than the version, and send it messages that
  // the fan-out skips.
  ShardedMutex::Writer no_changes(own_changes_mutex_);
  change_told_.store(false);
  const uint64_t version = version_.load(std::memory_order_acquire);
  for (Stripe& stripe : stripes_) {
    MutexLock lock(stripe.mutex);
    Take(which, stripe.gathered, changes, LiteralFinder{&stripe.literals});
  }
  {
    // Nearly always there is nothing, and publishers need not wait.
    ShardedMutex::Reader lock(patterns_mutex_);
    if (!gathered_patterns_.Has(which)) return version;
  }
  ShardedMutex::Writer lock(patterns_mutex_);
  Take(which, gathered_patterns_, changes, PatternFinder{&patterns_});
  return version;
}

template <class FindEntry>
void InterestTable::Take(Changes which, Gathered& gathered, std::vector<OwnInterest>* changes,
                         FindEntry&& find) const {
  const auto take = [&](std::vector<Filter>& filters, bool InterestEntry::*mark) {
    for (Filter& filter : std::exchange(filters, {})) {
      InterestCounts counts;
      if (InterestEntry* const entry = find(filter); entry != nullptr) {
        entry->*mark = false;
        counts = entry->Sum(reactors_);
      }
      changes->push_back({std::move(filter), counts});
    }
  };
  take(gathered.routed, &InterestEntry::routed_gathered);
  if (which == Changes::kAll) take(gathered.counts, &InterestEntry::counts_gathered);
}

// ---- for a relay

void InterestTable::NoteWanted(FilterView filter, bool is_wanted,
                               std::vector<Wanted>& changes) const {
  if (watched_.load()) changes.push_back({Filter(filter), is_wanted});
}

void InterestTable::TellWatcher() {
  if (watched_.load() && !watcher_told_.exchange(true)) on_watched_change_();
}

bool InterestTable::ReadWanted(InterestWalk* walk, std::vector<Wanted>* wanted) const {
  if (walk->part < kParts) {
    ForEachLiteral(walk->part++, "", [wanted](std::string_view text) {
      wanted->push_back({Filter(FilterKind::kLiteral, std::string(text))});
      return true;
    });
    return true;
  }
  for (Filter& filter : NextPatterns(walk)) wanted->push_back({std::move(filter)});
  return !walk->patterns.empty();
}

uint64_t InterestTable::TakeWanted(std::vector<Wanted>* changes) {
  // In this order: see TakeChanges.
  watcher_told_.store(false);
  const uint64_t version = version_.load(std::memory_order_acquire);
  const auto take = [changes](std::vector<Wanted>& some) {
    for (Wanted& change : std::exchange(some, {})) changes->push_back(std::move(change));
  };
  for (Stripe& stripe : stripes_) {
    MutexLock lock(stripe.mutex);
    take(stripe.wanted);
  }
  {
    ShardedMutex::Reader lock(patterns_mutex_);
    if (wanted_patterns_.empty()) return version;
  }
  ShardedMutex::Writer lock(patterns_mutex_);
  take(wanted_patterns_);
  return version;
}

}  // namespace belfry::core
