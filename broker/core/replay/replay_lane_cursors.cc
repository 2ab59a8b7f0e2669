// SPDX-License-Identifier: Apache-2.0
//
// Which logs a ReplayLane reads, and where it begins in each.
#include <algorithm>
#include <map>
#include <utility>

#include "broker/core/replay/last_messages.h"
#include "broker/core/replay/replay_lane.h"
#include "broker/core/replay/replay_lanes.h"

namespace belfry::core {
namespace {

// Of a long list: others have their turn in between. Lanes differ, so that those that began
// together do not double their tables in the same turn. While memory is short, evictions must keep
// up.
size_t TopicsPerTurn(uint64_t lane_key, const MemoryBudget& memory) {
  const size_t topics = 256 - lane_key * 37 % 128;
  return memory.level() == MemoryLevel::kCalm ? topics : topics / 8;
}

Verdict Worse(Verdict a, Verdict b) { return std::max(a, b); }

}  // namespace

// ---- where it begins

ErrorCode ReplayLane::Begin() {
  joined_ = true;
  const ReplayCatalog& catalog = lanes_.catalog();
  const bool literal = filter_.kind == FilterKind::kLiteral;
  const bool needs_literal =
      start_.at == ReplayStart::At::kOffset || start_.at == ReplayStart::At::kLastMatching;
  if (needs_literal && !literal) return ErrorCode::kBadStart;
  ReplayCatalog::Entry entry;
  if (literal) {
    entry = catalog.Find(filter_.text);
    if (entry.error != ErrorCode::kNone) return entry.error;
    if (!entry.topic && !entry.replay) return ErrorCode::kNoReplay;
    if (start_.at == ReplayStart::At::kState && !entry.keeps_values) return ErrorCode::kNoKeys;
  } else if (const ErrorCode health = catalog.health(); health != ErrorCode::kNone) {
    return health;
  }
  // A start that lies in the past needs the evidence of logs that are gone, which only a listing
  // has.
  using At = ReplayStart::At;
  const bool has_log = entry.topic && !entry.topic->pending();
  const bool counts_back =
      start_.at == At::kTime || (start_.at == At::kResume && (!has_log || resume_at_.empty()));
  const bool needs_offsets = start_.at == At::kResume || start_.at == At::kOffset ||
                             start_.at == At::kLastN || start_.at == At::kLastMatching;
  const bool asks = literal ? entry.elsewhere || counts_back || (needs_offsets && !entry.IsFinal())
                            : catalog.shared() || start_.at != At::kNow;
  if (asks) {
    AskOthers();
    return ErrorCode::kNone;
  }
  BeginAfter(catalog.committed());
  unsure_ = has_backlog_ = false;
  if (literal) return BeginIn(has_log ? entry.topic : Ref<const ReplayTopic>());
  OnListed({});
  return ErrorCode::kNone;
}

bool ReplayLane::live_too() const {
  return filter_.kind != FilterKind::kLiteral && !lanes_.catalog().OnlyReplay(filter_);
}

void ReplayLane::ListLogs(ReplayCatalog::Want want, void (ReplayLane::*take)(Listing)) {
  asking_ = true;
  ask_again_ = false;
  asked_unsure_ = std::exchange(unsure_, false);
  asked_unix_us_ = TimeBeforeCommits(lanes_.WallUnixMicros());
  ++listings_;
  ReplayCatalog::Query query(want, reviewed_.empty() ? start_.others_after : reviewed_);
  if (filter_.kind == FilterKind::kLiteral && !start_.values && !HasExactPosition()) {
    const ReplayCatalog::Entry entry = lanes_.catalog().Find(filter_.text);
    query.of_all_nodes = entry.in_memory ? entry.replicas != 1 : asked_unsure_;
  }
  lanes_.catalog().List(filter_, std::move(query),
                        lanes_.AtHome(key_, [take](ReplayLane& lane, Listing listing) {
                          lane.asking_ = false;
                          lane.logs_listed_ = listing.topics.size();
                          if (lane.refused_ == ErrorCode::kNone) (lane.*take)(std::move(listing));
                        }));
}

void ReplayLane::AskOthers() {
  const bool all_new = filter_.kind != FilterKind::kLiteral && start_.at == ReplayStart::At::kNow;
  unsure_ = true;
  ListLogs(all_new ? ReplayCatalog::Want::kPositions : ReplayCatalog::Want::kForReader,
           &ReplayLane::OnBeginning);
}

void ReplayLane::OnBeginning(Listing listing) {
  if (!listing.complete()) {
    if (ask_again_) return AskOthers();
    // What the missing node has is taken up when it is back (OnHintsMissed), from a place that is
    // known then as well. "Now" would be another one, and a snapshot would look whole.
    const bool is_snapshot =
        start_.values && start_.others_from_earliest && start_.others_after.empty();
    const bool may_begin =
        filter_.kind != FilterKind::kLiteral && !is_snapshot &&
        (start_.at == ReplayStart::At::kEarliest || start_.at == ReplayStart::At::kResume);
    // One that is there and says no is not waited for, as this node's own store is not.
    if (!may_begin && listing.error != ErrorCode::kOwnerAway) return Refuse(listing.error);
    TellTrouble(listing.error);
    if (!may_begin) return;
    incomplete_ = true;
  } else {
    trouble_told_ = ErrorCode::kNone;
  }
  BeginAfter(listing.committed);
  if (start_.at != ReplayStart::At::kNow) {
    TellUnlisted(listing);
    BeginReview(listing);
  }
  if (filter_.kind != FilterKind::kLiteral) {
    OnListed(std::move(listing.topics));
  } else {
    const auto topic = listing.topics.empty() ? Ref<const ReplayTopic>() : listing.topics.front();
    if (const ErrorCode error = BeginIn(topic); error != ErrorCode::kNone) return Refuse(error);
  }
  // By name, so that a simulation repeats.
  const std::map<std::string, Position> heard(heard_.begin(), heard_.end());
  for (const auto& [topic, at] : heard) AskAbout(topic, at);
  if (ask_again_) ListAgain();
}

void ReplayLane::BeginAfter(std::vector<StorePosition> committed) {
  // A resume goes on with what its subscription has promised. Without a place to count from it
  // promises what there is now.
  const bool counts = !start_.others_from_earliest || !start_.others_after.empty();
  if (start_.at == ReplayStart::At::kResume && !counts) {
    start_.at = start_.values ? ReplayStart::At::kState : ReplayStart::At::kEarliest;
  }
  as_of_ = start_.at == ReplayStart::At::kResume ? start_.others_after : std::move(committed);
  sent_as_of_ = as_of_;
  if (reviewed_.empty()) reviewed_ = as_of_;
  has_backlog_ = start_.at == ReplayStart::At::kEarliest ||
                 (start_.at == ReplayStart::At::kResume && start_.others_from_earliest);
  begun_ = true;
}

ErrorCode ReplayLane::BeginIn(const Ref<const ReplayTopic>& topic) {
  if (topic && AddCursor(topic) == nullptr) return refused_;
  if (!topic && start_.at == ReplayStart::At::kOffset && start_.value != 0) {
    return ErrorCode::kBadPosition;
  }
  OnListed({});
  return ErrorCode::kNone;
}

bool ReplayLane::IsWanted(const ReplayTopic& topic) {
  if (topic.dead() && (!topic.forgotten() || Mutated(Mutant::kForgottenLogSkipped))) return false;
  if (Find(topic.name()) != nullptr) return true;
  // Nothing there to read and nothing lost: a cursor when the first message comes.
  const Offset floor = topic.floor();
  if (!topic.empty() || resume_at_.contains(topic.name())) return true;
  if (!start_.values) return BeginningFor(topic).TellsLoss(floor);
  // A mirror leaves a topic's position out until it has all entries, which may be deleted by now.
  return topic.last_commit() > SequenceOf(as_of_, topic.log().StoreOf(topic)).value_or(0);
}

void ReplayLane::OnListed(Topics topics) {
  if (refused_ != ErrorCode::kNone) return;
  for (size_t left = TopicsPerTurn(key_, *lanes_.memory()); left > 0 && !topics.empty(); --left) {
    const Ref<const ReplayTopic> topic = std::move(topics.back());
    topics.pop_back();
    if (!IsWanted(*topic)) continue;
    const Cursor* const known = Find(topic->name());
    if (known != nullptr && known->listing == listings_ &&
        known->topic->epoch() != topic->epoch()) {
      // The cursor has moved since the listing was asked for, so either log may be the newer one.
      LookUp(topic->name(), known->topic, is_sure());
      continue;
    }
    Cursor* const cursor = TakeUp(topic);
    if (cursor == nullptr) return;
    cursor->listing = listings_;
    LearnHead(*cursor, topic->head());
  }
  if (!topics.empty()) {
    ++listings_under_way_;
    return lanes_.AtHome(key_, [](ReplayLane& lane, Topics rest) {
      --lane.listings_under_way_;
      lane.OnListed(std::move(rest));
    })(std::move(topics));
  }
  listed_ = true;
  ResolveIfDone();
  Pump();
}

ReplayLane::Cursor* ReplayLane::TakeUp(const Ref<const ReplayTopic>& topic) {
  Cursor* cursor = Find(topic->name());
  if (cursor == nullptr) {
    cursor = AddCursor(topic);
    if (cursor == nullptr) Refuse(refused_);
    return cursor;
  }
  if (cursor->topic->epoch() != topic->epoch()) return &FollowReset(*cursor, topic);
  const ReplayTopic& own = *cursor->topic;
  // Of a log that is forgotten and goes on, a listing may have an older handle than the cursor.
  const bool is_newer = topic->forgotten()
                            ? topic->head() >= cursor->head_seen && &own != topic.get()
                            : own.dead() && !topic->dead() && topic->head() >= own.head();
  return &own.log() == &topic->log() && !is_newer ? cursor : FollowMove(*cursor, topic);
}

ReplayLane::Cursor* ReplayLane::FollowMove(Cursor& cursor, const Ref<const ReplayTopic>& topic) {
  Cursor moved = std::exchange(cursor, Cursor{});
  // The key is a view into the old topic's name.
  cursors_.erase(moved.topic->name());
  // Where it begins, the old store was asked for.
  if (moved.locating) {
    Cursor* const begun = AddCursor(topic);
    if (begun == nullptr) Refuse(refused_);
    return begun;
  }
  moved.topic = topic;
  moved.waiting = false;
  moved.reset_told = moved.reset_told && topic->dead();
  return &(cursors_[topic->name()] = std::move(moved));
}

KnownStores ReplayLane::Stores() const {
  return {.as_of = as_of_, .all = !lanes_.catalog().shared()};
}

ReplayBeginning ReplayLane::BeginningFor(const ReplayTopic& topic) const {
  const auto resumes = resume_at_.find(topic.name());
  if (resumes != resume_at_.end()) {
    const ResumedTopic& wanted = resumes->second;
    const auto continued = start_.continues ? ContinueAt(topic, wanted.next) : std::nullopt;
    ReplayBeginning beginning = continued.value_or(ResumeAt(topic, wanted.next, wanted.values_end));
    if (wanted.reset_told && beginning.verdict == Verdict::kReset) beginning.gap.reset();
    return beginning;
  }
  if (start_.values && lanes_.catalog().Find(topic.name()).keeps_values) return {};
  const KnownStores stores = Stores();
  if (start_.swept.below != 0 && SweepOrder(topic.name()) < start_.swept.below) {
    return BeginningOf(topic, {}, {.as_of = start_.swept.as_of, .all = stores.all});
  }
  // These are a place in topics that come later, too.
  const bool by_start = start_.at == ReplayStart::At::kNow || start_.at == ReplayStart::At::kTime ||
                        start_.values ||
                        (start_.at == ReplayStart::At::kResume && !start_.others_from_earliest);
  return by_start || !resolved_ ? BeginningOf(topic, start_, stores)
                                : BeginningOfLater(topic, stores, /*unread=*/incomplete_);
}

// Null: the subscription must be refused.
ReplayLane::Cursor* ReplayLane::AddCursor(const Ref<const ReplayTopic>& topic) {
  ReplayBeginning beginning = BeginningFor(*topic);
  if (beginning.error != ErrorCode::kNone) {
    refused_ = beginning.error;
    return nullptr;
  }
  resume_at_.erase(topic->name());
  Cursor& cursor = cursors_[topic->name()];
  cursor.topic = topic;
  cursor.verdict = beginning.verdict;
  cursor.listing = listings_;
  // The gap for the old log covers hints of it that are still to come.
  if (beginning.verdict == Verdict::kReset && beginning.gap) {
    cursor.former = {beginning.gap->topics.front().epoch, kNoOffset};
  }
  if (!resolved_) verdict_ = Worse(verdict_, cursor.verdict);
  if (start_.at == ReplayStart::At::kLastMatching && !resolved_ && selected() &&
      start_.value != 0) {
    SearchLast(cursor);
    return &cursor;
  }
  if (!beginning.landmark) {
    Place(cursor, std::move(beginning));
    return &cursor;
  }
  cursor.locating = true;
  cursor.back = beginning.back;
  ++locating_;
  const Landmark landmark = *beginning.landmark;
  topic->log().Locate(
      topic, landmark,
      lanes_.AtHome(key_, [topic, landmark](ReplayLane& lane, ErrorCode error, Offset offset) {
        lane.OnLocated(topic, landmark, error, offset);
      }));
  return &cursor;
}

void ReplayLane::SearchLast(Cursor& cursor) {
  cursor.locating = true;
  ++locating_;
  searching_ = std::make_shared<bool>();
  const Ref<const ReplayTopic> topic = cursor.topic;
  // No message was committed after it, so retention has removed none that is wanted.
  constexpr Landmark kNever = {Landmark::Kind::kCommit, std::numeric_limits<uint64_t>::max()};
  FindLast({.topic = topic,
            .before = topic->head(),
            .count = start_.value,
            .keys = *selected(),
            .skip_damaged = start_.skip_damaged,
            .asker = searching_},
           lanes_.AtHome(key_, [topic, kNever](ReplayLane& lane, ErrorCode error, Offset offset) {
             // Later it would begin at the floor.
             if (error == ErrorCode::kOwnerAway && !lane.resolved_) return lane.Refuse(error);
             lane.OnLocated(topic, kNever, error, offset);
           }));
}

void ReplayLane::OnLocated(const Ref<const ReplayTopic>& topic, const Landmark& landmark,
                           ErrorCode error, Offset offset) {
  --locating_;
  if (refused_ != ErrorCode::kNone) return;
  Cursor* const cursor = Find(topic->name());
  if (cursor != nullptr && cursor->topic.get() == topic.get() && cursor->locating) {
    if (error == ErrorCode::kOwnerAway) {
      // It begins again when its node is back.
      cursors_.erase(topic->name());
      // Its log may be forgotten by then.
      reviewed_ = as_of_;
      LoseTrack();
      ResolveIfDone();
      return Pump();
    }
    cursor->locating = false;
    if (error != ErrorCode::kNone && !resolved_) return Refuse(error);
    // Its beginning cannot be found; what is there is more than was asked for, and nothing less.
    ReplayBeginning beginning{.next = error == ErrorCode::kNone ? offset : topic->floor()};
    AddRemoved(*topic, landmark, beginning);
    beginning.back = cursor->back;
    Place(*cursor, CountBack(*topic, std::move(beginning), Stores()));
  }
  ResolveIfDone();
  Pump();
}

void ReplayLane::Place(Cursor& cursor, ReplayBeginning beginning) {
  cursor.next = cursor.without_values = beginning.next;
  cursor.values_end = beginning.values_end;
  begins_with_gap_ = begins_with_gap_ || beginning.TellsLoss(cursor.topic->floor());
  if (beginning.gap) PushItem(*std::move(beginning.gap));
  // To a client that does not know the topic, the next resume would tell it again.
  if (beginning.gap && !start_.values) QueueAttached(cursor);
  Activate(cursor);
}

bool ReplayLane::FollowsFromLog(const ReplayTopic& topic) const {
  // Until the first complete listing is worked in, a topic without a cursor may have old entries.
  if (!resolved_ || incomplete_ || !lanes_.catalog().Find(topic.name()).keeps_values) return false;
  if (topic.floor() == 0) return true;
  const std::optional<uint64_t> sequence = SequenceOf(as_of_, topic.log().StoreOf(topic));
  return topic.moved().store == 0 && topic.removed().since <= sequence.value_or(0);
}

void ReplayLane::Activate(Cursor& cursor) {
  cursor.head_seen = std::max(cursor.head_seen, cursor.topic->head());
  // In this order: see ReplayTopic::removed.
  const Offset first = cursor.topic->floor();
  if (start_.values && cursor.verdict == Verdict::kNew && FollowsFromLog(*cursor.topic)) {
    // An empty snapshot, and then each change: a snapshot of now would hide short-lived entries.
    cursor.next = first;
    cursor.attached = true;
    const Position next = {cursor.topic->epoch(), first};
    PushItem(
        TopicAttached{.topic = cursor.topic->name(), .next = next, .floor = first, .head = first});
    PushPassed(cursor, /*values_sent=*/true);
    return AwaitLog(cursor);
  }
  if (start_.values && cursor.verdict != Verdict::kResumed) BeginWithValues(cursor);
  // The client learns at once of a topic that it named, and of one that the start places elsewhere
  // than at its floor. Without that position, a resume would repeat messages or hide a loss.
  const Offset floor = cursor.topic->floor();
  const bool elsewhere =
      (start_.at == ReplayStart::At::kLastN || start_.at == ReplayStart::At::kLastMatching ||
       start_.at == ReplayStart::At::kTime) &&
      cursor.next != floor;
  left_out_ = left_out_ || (elsewhere && cursor.next > floor);
  // It waits for the values of each topic that it knows.
  const bool is_awaited = cursor.reads_values() && !resolved_;
  if (filter_.kind == FilterKind::kLiteral || cursor.verdict != Verdict::kNew || elsewhere ||
      is_awaited) {
    QueueAttached(cursor);
  }
  AwaitLog(cursor);
}

void ReplayLane::ResolveIfDone() {
  if (resolved_) return FinishReviewIfDone();
  if (!listed_ || locating_ + looking_up_ != 0) return;
  resolved_ = true;
  owner_.OnReplayResolved(*this, ErrorCode::kNone);
  PlanCheckpoint(/*was_useful=*/true);
  FinishReviewIfDone();
  if (!incomplete_) BeginCatchingUp();
  if (ready()) NoteReady();
  Pump();
}

void ReplayLane::Refuse(ErrorCode error) {
  // The session forgets the lane with the next flush; until then nothing else happens to it.
  refused_ = error;
  owner_.OnReplayResolved(*this, error);
}

// ---- what it hears of

void ReplayLane::OnHintsMissed() {
  unsure_ = true;
  ListAgain();
}

void ReplayLane::ListAgain() {
  if (!joined_ || refused_ != ErrorCode::kNone) return;
  Unpark();
  ask_again_ = asking_;
  if (asking_) return;
  if (!begun_) return AskOthers();
  ListLogs(ReplayCatalog::Want::kForReader, &ReplayLane::OnListedAgain);
}

bool ReplayLane::MayRead(std::string_view node_id) const {
  const ReplayCatalog& catalog = lanes_.catalog();
  return filter_.kind != FilterKind::kLiteral || catalog.OwnerOf(filter_.text) == node_id ||
         catalog.KeeperOf(filter_.text) == node_id;
}

void ReplayLane::OnLogsAway(std::string_view node_id) {
  if (refused_ == ErrorCode::kNone && MayRead(node_id)) TellTrouble(ErrorCode::kOwnerAway);
}

void ReplayLane::TellTrouble(ErrorCode error) {
  if (std::exchange(trouble_told_, error) != error) owner_.OnReplayTrouble(*this, error);
}

void ReplayLane::OnListedAgain(Listing listing) {
  Unpark();
  if (listing.complete()) trouble_told_ = ErrorCode::kNone;
  TellUnlisted(listing);
  BeginReview(listing);
  OnListed(std::move(listing.topics));
  if (ask_again_) ListAgain();
}

ReplayLane::Cursor* ReplayLane::Meet(std::string_view topic, const Position& at) {
  const auto log = begun_ ? lanes_.catalog().Find(topic).topic : Ref<const ReplayTopic>();
  if (log && !log->pending() && log->epoch() == at.epoch) return TakeUp(log);
  const auto [heard, is_new] = heard_.insert_or_assign(std::string(topic), at);
  if (is_new && begun_) AskAbout(heard->first, at);
  return nullptr;
}

void ReplayLane::AskAbout(const std::string& topic, const Position& heard) {
  lanes_.catalog().List(
      {FilterKind::kLiteral, topic}, ReplayCatalog::Want::kForReader,
      lanes_.AtHome(key_, [topic, heard](ReplayLane& lane, const Listing& listing) {
        lane.OnToldOf(topic, heard, listing);
      }));
}

void ReplayLane::OnToldOf(const std::string& topic, const Position& asked, const Listing& listing) {
  if (refused_ != ErrorCode::kNone) return;
  const Position last = heard_.extract(topic).mapped();
  if (!listing.complete()) {
    unsure_ = true;
    return;
  }
  const ReplayTopic* log = listing.topics.empty() ? nullptr : listing.topics.front().get();
  const Cursor* const known = Find(topic);
  if (known != nullptr && (log == nullptr || log->epoch() != known->topic->epoch())) {
    if (is_sure()) NoteIfForgotten(*known, listing);
    // The log was deleted after the answer was made, and the cursor may be in its successor.
    if (log != nullptr && log->dead() && !log->forgotten()) log = nullptr;
  }
  const auto has = [log](const Position& hint) {
    return log != nullptr && log->epoch() == hint.epoch &&
           (!log->dead() || hint.offset < log->head());
  };
  if (log != nullptr) {
    Cursor* const cursor = TakeUp(listing.topics.front());
    if (cursor == nullptr) return;
    // More may have been heard of than its node had when it answered.
    LearnHead(*cursor, std::max(log->head(), has(last) ? last.offset + 1 : 0));
  }
  if (!has(asked)) TellVanished(topic, asked);
  // The answer may be older than that hint.
  if (!has(last) && last != asked) AskAbout(heard_.emplace(topic, last).first->first, last);
  Pump();
}

void ReplayLane::TellReset(Cursor& cursor) {
  if (Mutated(Mutant::kResetUntold) || std::exchange(cursor.reset_told, true)) return;
  QueueAttached(cursor);
  PushItem(Gap::OfReset(cursor.topic->name(), cursor.topic->epoch(), cursor.next));
}

ReplayLane::Cursor& ReplayLane::FollowReset(Cursor& cursor, const Ref<const ReplayTopic>& topic) {
  const Position next = {cursor.topic->epoch(), cursor.next};
  auto continued = start_.continues && !cursor.locating ? ContinueAt(*topic, next) : std::nullopt;
  // Its store has forgotten it, after the cursor had come to its end.
  const bool is_whole = cursor.topic->forgotten() && !cursor.locating &&
                        cursor.next >= std::max(cursor.topic->head(), topic->begin());
  if (is_whole && !continued) {
    continued = ReplayBeginning{.next = std::min(topic->floor(), topic->begin())};
  }
  // A gap for the log covers hints of it that are still to come.
  const Position former = {next.epoch, is_whole ? next.offset : kNoOffset};
  if (continued) {
    cursors_.erase(topic->name());
    Cursor& fresh = cursors_[topic->name()] = {
        .topic = topic, .verdict = continued->verdict, .listing = listings_, .former = former};
    Place(fresh, *std::move(continued));
    return fresh;
  }
  // Of a log that goes on in a new epoch nothing is lost to who had nothing of it.
  const bool lost = cursor.is_owed() && topic->begin() == 0;
  if (cursor.attached || lost) TellReset(cursor);
  const Cursor old = std::exchange(cursor, Cursor{});
  // The key is a view into the old topic's name.
  cursors_.erase(old.topic->name());
  Cursor& fresh = cursors_[topic->name()];
  fresh.topic = topic;
  fresh.listing = listings_;
  fresh.former = old.reset_told ? former : next;
  fresh.next = std::min(topic->floor(), topic->begin());
  fresh.verdict = Verdict::kReset;
  if (Mutated(Mutant::kResetUntold)) fresh.attached = true;
  if (!old.reset_told) {
    fresh.verdict = Verdict::kNew;
    if (fresh.next != 0) {
      PushItem(Gap::OfUnknownRetention(fresh.topic->name(), fresh.topic->epoch(), fresh.next));
    }
  }
  Activate(fresh);
  return fresh;
}

}  // namespace belfry::core
