// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/moves/arriving_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/store/files/pending_changes.h"

namespace belfry::replicas {
namespace {

// The pause after a turn that made no progress.
constexpr Duration kAgain = std::chrono::milliseconds(20);
// How long a call of Prepare stays in effect. A pending change repeats the call more often.
constexpr Duration kPreparing = std::chrono::seconds(2);
// How long logs that were fetched in advance count as current: little is appended in this time.
constexpr Duration kFresh = std::chrono::seconds(1);
// How long Hold pauses a shard: long enough for the change to reach this node.
constexpr Duration kHeld = std::chrono::seconds(2);
// How long publishers wait for an unresponsive source, the same as for the owner of a log.
constexpr Duration kOwnerPatience = std::chrono::seconds(3);

std::string SilentText(uint32_t place) {
  if (!ShardMap::IsHome(place)) return "they do not respond";
  return "it does not respond; start it with its disk or, if the disk is lost, with an empty "
         "node.data_dir";
}

// Returns a predicate that matches the topics in the place's hash bucket.
auto InShardOf(uint32_t place) {
  return [place](std::string_view topic) {
    return ShardMap::ShardOf(topic) == (place - 1) % ShardMap::kShards;
  };
}

peer::v1::LookLeaving QuestionFor(const store::TopicStore& log, uint32_t place, uint32_t from,
                                  uint64_t wanted, const peer::v1::LeavingLog& last) {
  peer::v1::LookLeaving question;
  question.set_group(place);
  if (!ShardMap::IsHome(from)) question.set_from(from);
  question.set_rules(wanted);
  question.set_all_rows(true);
  for (const store::MovingLog& begun : log.Arriving()) {
    peer::v1::LeavingLog& one = *question.add_begun();
    one.set_topic(begun.name);
    one.set_epoch(begun.epoch);
    one.set_next(begun.next);
    one.set_copied_keys(begun.copied_keys);
    if (begun.name != last.topic()) continue;
    one.set_producer(last.producer());
    one.set_value(last.value());
  }
  return question;
}

}  // namespace

std::string SettledName(uint32_t place) {
  // A node's homes share one store, whereas each shard has its own.
  return ShardMap::IsHome(place) ? fmt::format("settled {}", place) : "settled";
}

void ArrivingLogs::Start() {
  MutexLock lock(mutex_);
  thread_ = Thread::kIdle;
  if (news_) Wake();
}

void ArrivingLogs::BeginStop() {
  MutexLock lock(mutex_);
  thread_ = Thread::kEnding;
  changed_.notify_all();
}

void ArrivingLogs::Stop() {
  BeginStop();
  worker_.Stop();
}

std::shared_ptr<store::TopicStore> ArrivingLogs::LogOf(uint32_t place) const {
  if (!ShardMap::IsHome(place)) return cluster_.LedLog(place);
  // Return a non-owning pointer: the catalog owns this store.
  return {std::shared_ptr<void>(), topics_.disk()};
}

std::vector<uint32_t> ArrivingLogs::SourcesOf(uint32_t place) const {
  std::vector<uint32_t> others;
  const uint32_t shard = (place - 1) % ShardMap::kShards;
  for (const uint32_t group : cluster_.Groups()) {
    if (group != place && (group - 1) % ShardMap::kShards == shard) others.push_back(group);
  }
  if (!ShardMap::IsHome(place)) others.push_back(ShardMap::kGroups + 1 + shard);
  if (!topics_.rules()->run_time().restored_by.empty()) others.push_back(ShardMap::kRestoredPlace);
  return others;
}

uint64_t ArrivingLogs::Wanted(uint32_t place) const {
  return copies_.Of(topics_.rules())->places.at(place);
}

bool ArrivingLogs::HasAll(uint32_t place, const PlacementCache::Rules& rules) const {
  const Place& one = places_.at(place);
  // A home is not led until other places exist, so its logs cannot be elsewhere.
  if (ShardMap::IsHome(place) && !one.led) return true;
  return one.served == Served::kAll && one.settled == copies_.Of(rules)->places.at(place);
}

bool ArrivingLogs::IsSettled(uint32_t group, const PlacementCache::Rules& rules) const {
  const Place& one = places_.at(group);
  return one.led && one.settled == copies_.Of(rules)->places.at(group);
}

bool ArrivingLogs::HasAllHomeLogs() const {
  const PlacementCache::Rules rules = topics_.rules();
  for (uint32_t home = ShardMap::kGroups + 1; home < places_.size(); ++home) {
    if (!HasAll(home, rules)) return false;
  }
  return true;
}

std::string ArrivingLogs::problem() const {
  MutexLock lock(mutex_);
  return problem_;
}

// ---- leadership and settings

void ArrivingLogs::Lead(uint32_t place) {
  Place& one = places_.at(place);
  const auto log = LogOf(place);
  one.settled = log == nullptr ? 0 : log->Kept(SettledName(place));
  one.led = true;
  if (one.settled == Wanted(place) && !held(place)) Serve(place, Served::kAll);
  // Wake even for a settled place, which may have to fetch logs for pending settings.
  MutexLock lock(mutex_);
  Wake();
}

void ArrivingLogs::Depose(uint32_t place) {
  places_.at(place).led = false;
  places_.at(place).paused_until = Instant();
  Serve(place, Served::kNot);
}

void ArrivingLogs::OnNewSettings() {
  for (uint32_t place = 1; place < places_.size(); ++place) {
    const Place& one = places_.at(place);
    if (one.served == Served::kAll && one.settled != Wanted(place)) Serve(place, Served::kNot);
  }
  MutexLock lock(mutex_);
  Wake();
}

Status ArrivingLogs::Prepare(const PlacementCache::Rules& next) {
  const auto wanted = std::make_shared<const WantedPlacement>(WantedBy(*next));
  const Instant now = clock_.Now();
  // Release the holds of an earlier change that was abandoned.
  for (Place& one : places_) one.held_until = Instant();
  const bool prepared = std::all_of(places_.begin() + 1, places_.end(), [&](const Place& one) {
    const auto place = static_cast<size_t>(&one - places_.data());
    return !one.led ||
           (one.prepared == wanted->places.at(place) && now - one.prepared_at.load() < 2 * kFresh);
  });
  MutexLock lock(mutex_);
  // Prepare one change at a time. The comparison picks the same winner on all nodes.
  const bool other = next_ != nullptr && now < next_until_ && next_->places != wanted->places &&
                     next_->places != copies_.Of(topics_.rules())->places;
  if (other && next_->places > wanted->places) return Unavailable("another change is in progress");
  next_ = wanted;
  next_until_ = now + kPreparing;
  Wake();
  if (!refusal_.ok()) return std::exchange(refusal_, Status());
  return prepared ? Status() : Unavailable("it is still working on the change");
}

bool ArrivingLogs::Hold(const PlacementCache::Rules& next) {
  const WantedPlacement wanted = WantedBy(*next);
  bool stored = true;
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    Place& one = places_.at(group);
    if (!one.led || wanted.places.at(group) == Wanted(group)) continue;
    one.held_until = clock_.Now() + kHeld;
    Serve(group, Served::kNot);
    if (const auto log = LogOf(group)) stored = stored && log->stats().under_way_bytes == 0;
  }
  return stored;
}

void ArrivingLogs::Pause(uint32_t group, Duration time) {
  places_.at(group).paused_until = clock_.Now() + time;
  Serve(group, Served::kNot);
  // A turn ends the pause.
  MutexLock lock(mutex_);
  Wake();
}

void ArrivingLogs::Serve(uint32_t place, Served how) {
  Place& one = places_.at(place);
  {
    MutexLock lock(mutex_);
    if (!one.led) how = Served::kNot;
    if (one.served == how) return;
    // Count first, so that publishes sent before the pause are refused (LedTopics::OpenFor).
    if (how != Served::kNot) ++one.times;
    one.served = how;
  }
  cluster_.OnServed(place);
}

// ---- turns

void ArrivingLogs::Wake() {
  news_ = true;
  changed_.notify_all();
  if (thread_ != Thread::kIdle) return;
  thread_ = Thread::kRunning;
  worker_.Post([this] { Run(); });
}

void ArrivingLogs::Run() {
  while (true) {
    const Next next = Turn();
    MutexLock lock(mutex_);
    if (thread_ == Thread::kRunning && next == Next::kSoon && !news_) {
      changed_.wait_for(lock, kAgain);
    }
    if (thread_ == Thread::kRunning && next == Next::kAfterNews && !news_) thread_ = Thread::kIdle;
    if (thread_ != Thread::kRunning) return;
  }
}

ArrivingLogs::Next ArrivingLogs::Turn() {
  std::shared_ptr<const WantedPlacement> next;
  bool given_up = false;
  {
    MutexLock lock(mutex_);
    news_ = false;
    if (clock_.Now() >= next_until_) {
      given_up = std::exchange(next_, nullptr) != nullptr;
      refusal_ = Status();
    }
    next = next_;
  }
  if (given_up) DropPrepared();
  Next due = Next::kAfterNews;
  for (uint32_t place = 1; place < places_.size(); ++place) {
    const Place& one = places_.at(place);
    if (!one.led) continue;
    if (one.served != Served::kAll || one.settled != Wanted(place)) {
      due = std::min(due, Settle(place) ? Next::kNow : Next::kSoon);
    } else if (next != nullptr) {
      PreparePlace(place, next->places.at(place));
      due = std::min(due, Next::kSoon);
    }
  }
  MutexLock lock(mutex_);
  if (due == Next::kAfterNews) problem_.clear();
  return due;
}

void ArrivingLogs::PreparePlace(uint32_t place, uint64_t wanted) {
  Place& one = places_.at(place);
  if (one.prepared == wanted && clock_.Now() - one.prepared_at.load() < kFresh) return;
  const Status fetched = FetchAhead(place, wanted);
  if (fetched.ok()) {
    one.prepared = wanted;
    one.prepared_at = clock_.Now();
  } else if (fetched.code() != StatusCode::kUnavailable) {
    MutexLock lock(mutex_);
    refusal_ = fetched;
  }
}

void ArrivingLogs::DropPrepared() {
  for (uint32_t place = 1; place < places_.size(); ++place) {
    Place& one = places_.at(place);
    const auto log = one.led ? LogOf(place) : nullptr;
    // Skip a place that is not settled: the current settings need its partly fetched logs.
    if (log == nullptr || one.settled != Wanted(place)) continue;
    one.prepared = 0;
    log->DropArriving(InShardOf(place));
  }
}

void ArrivingLogs::KeepOwn(uint32_t place, store::TopicStore& log) const {
  const PlacementCache::Rules rules = topics_.rules();
  log.ForEach([&](const Ref<const core::ReplayTopic>& topic, const TopicSettings&) {
    const TopicSettings settings = rules->For(topic->name()).settings;
    const bool stays = settings.replay == ReplayKind::kDisk &&
                       ShardMap::PlaceOf(topic->name(), settings.replicas) == place;
    if (stays && topic->moved_away()) log.Reopen(topic->name());
  });
}

bool ArrivingLogs::Settle(uint32_t place) {
  Place& one = places_.at(place);
  const uint64_t wanted = Wanted(place);
  // Nothing needs fetching: this node has just become the leader, or the place was only held.
  if (one.settled == wanted) {
    if (held(place)) return false;
    Serve(place, Served::kAll);
    return true;
  }
  if (one.served == Served::kAll) Serve(place, Served::kNot);
  // Use one term's log for all steps, because another leader may give logs away in between.
  const auto log = LogOf(place);
  if (log == nullptr && !ShardMap::IsHome(place)) return false;
  if (log != nullptr) {
    // Clear the fingerprint, so that a leader with the old settings cannot recreate a moved log.
    const std::string name = SettledName(place);
    if (log->Kept(name) != 0 && !log->Keep(name, 0).ok()) return false;
    // A node with the old settings would still publish to the log's previous place.
    if (!cluster_.agreed()) return false;
    for (const uint32_t from : SourcesOf(place)) {
      if (Fetch(*log, place, from, wanted)) continue;
      if (!core::Mutated(core::Mutant::kSettledWithoutSource)) return false;
    }
    KeepOwn(place, *log);
    log->DropArriving(InShardOf(place));
    if (!log->Keep(name, wanted).ok()) return false;
  }
  one.settled = wanted;
  one.silent_since.reset();
  Serve(place, Served::kAll);
  return true;
}

store::SettingsFor ArrivingLogs::SettingsNow() const {
  return [rules = topics_.rules()](std::string_view topic) {
    return SettingsOfReplica(rules->For(topic).settings);
  };
}

Status ArrivingLogs::FetchAhead(uint32_t place, uint64_t wanted) {
  const auto log = LogOf(place);
  if (log == nullptr)
    return ShardMap::IsHome(place) ? Status() : Unavailable("another node is the leader");
  for (const uint32_t from : SourcesOf(place)) {
    while (true) {
      peer::v1::LookLeaving question = QuestionFor(*log, place, from, wanted, {});
      question.set_ahead(true);
      if (ShardMap::IsHome(place) && !ShardMap::IsHome(from)) AddRestored(*log, from, question);
      const auto answer = Ask(from, question);
      if (!answer || answer->wait() || !places_.at(place).led) return Unavailable("not yet");
      if (!answer->refusal().empty()) return FailedPrecondition(answer->refusal());
      DeleteSuperseded(*log, *answer);
      if (answer->rows().empty()) break;
      const auto arrived = log->Import(answer->rows(), SettingsNow());
      if (!arrived.ok()) return arrived.status();
    }
  }
  return {};
}

void ArrivingLogs::AddRestored(const store::TopicStore& log, uint32_t from,
                               peer::v1::LookLeaving& question) const {
  const PlacementCache::Rules rules = topics_.rules();
  log.ForEach([&](const Ref<const core::ReplayTopic>& topic, const TopicSettings&) {
    if (topic->moved_away()) return;
    const TopicSettings settings = rules->For(topic->name()).settings;
    if (settings.replay == ReplayKind::kDisk &&
        ShardMap::PlaceOf(topic->name(), settings.replicas) == from) {
      peer::v1::LeavingLog& old = *question.add_restored();
      old.set_topic(topic->name());
      old.set_next(topic->head());
      const auto past = topic->past();
      if (!past.empty() && past.back().end == topic->head()) old.set_epoch(past.back().epoch);
    }
  });
}

void ArrivingLogs::DeleteSuperseded(store::TopicStore& log, const peer::v1::LeavingLogs& answer) {
  if (answer.superseded().empty()) return;
  store::PendingChanges pending;
  for (const std::string& topic : answer.superseded()) {
    pending.Await([&](const auto& done) { return log.Delete(topic, done); });
  }
  pending.Wait();
  lines_.Warn("deleted restored logs of topics whose replicas are newer",
              {{"topics", answer.superseded().size()}, {"example", answer.superseded(0)}});
}

bool ArrivingLogs::Fetch(store::TopicStore& log, uint32_t place, uint32_t from, uint64_t wanted) {
  peer::v1::LeavingLog last;
  std::vector<store::MovingLog> whole;
  size_t moved = 0;
  uint64_t left = 0;
  std::string forgotten_after;
  while (places_.at(place).led) {
    peer::v1::LookLeaving question = QuestionFor(log, place, from, wanted, last);
    question.set_forgotten_after(forgotten_after);
    for (const store::MovingLog& each : whole) {
      peer::v1::LeavingLog& one = *question.add_moved();
      one.set_topic(each.name);
      one.set_epoch(each.epoch);
      one.set_next(each.next);
    }
    const auto answer = Ask(from, question);
    if (!answer && !places_.at(place).led) return false;
    if (!answer || !answer->refusal().empty()) {
      OnFetchFailed(place, from, answer ? answer->refusal() : SilentText(from));
      return false;
    }
    if (answer->wait()) return false;
    if (!whole.empty() && left != 0 && answer->left() >= left) {
      OnFetchFailed(
          place, from,
          fmt::format(
              "new messages were stored in topic {} there in the meantime; delete the topic there",
              whole.front().name));
      return false;
    }
    left = answer->left();
    forgotten_after = answer->forgotten_after();
    if (left == 0 && forgotten_after.empty()) {
      if (moved != 0) {
        lines_.Info(
            "moved topics after a settings change",
            {{"from", cluster_.NameOf(from)}, {"to", cluster_.NameOf(place)}, {"topics", moved}});
      }
      return true;
    }
    Serve(place, Served::kNot);
    whole.clear();
    if (answer->rows().empty()) continue;
    auto arrived = log.Import(answer->rows(), SettingsNow());
    if (!arrived.ok()) {
      if (arrived.status().code() != StatusCode::kUnavailable) {
        OnFetchFailed(place, from, MessageOf(arrived.status()));
      }
      return false;
    }
    whole = *std::move(arrived);
    moved += whole.size();
    last = answer->last();
  }
  return false;
}

std::optional<peer::v1::LeavingLogs> ArrivingLogs::Ask(uint32_t from,
                                                       const peer::v1::LookLeaving& question) {
  struct Waiting {
    Mutex mutex;
    Condition answered;
    bool done BELFRY_GUARDED_BY(mutex) = false;
    std::optional<peer::v1::LeavingLogs> answer BELFRY_GUARDED_BY(mutex);
  };
  const auto waiting = std::make_shared<Waiting>();
  cluster_.Ask(from, question, [waiting](const peer::v1::LeavingLogs* answer) {
    MutexLock lock(waiting->mutex);
    if (answer != nullptr) waiting->answer = *answer;
    waiting->done = true;
    waiting->answered.notify_all();
  });
  while (true) {
    {
      MutexLock lock(waiting->mutex);
      if (!waiting->done) waiting->answered.wait_for(lock, kAgain);
      if (waiting->done) return std::move(waiting->answer);
    }
    MutexLock lock(mutex_);
    // Give up: the caller holds the log of an ended term, and the replica may need to be replaced.
    if (thread_ == Thread::kEnding || !places_.at(question.group()).led) return std::nullopt;
  }
}

void ArrivingLogs::OnFetchFailed(uint32_t place, uint32_t from, const std::string& why) {
  Place& one = places_.at(place);
  const Instant now = clock_.Now();
  if (!one.silent_since) one.silent_since = now;
  if (now - *one.silent_since < kOwnerPatience) return;
  const std::string source = cluster_.NameOf(from);
  {
    MutexLock lock(mutex_);
    problem_ = fmt::format(
        "a settings change is moving topics from {} to {}, but the topics are paused because their "
        "messages cannot be fetched: {}",
        source, cluster_.NameOf(place), why);
  }
  if (one.served == Served::kNot && std::exchange(one.warned_of, why) != why) {
    lines_.Warn(
        "topics with new settings are paused until their existing messages have been transferred",
        {{"at", source}, {"for", cluster_.NameOf(place)}, {"why", why}});
  }
  Serve(place, Served::kPartly);
}

}  // namespace belfry::replicas
