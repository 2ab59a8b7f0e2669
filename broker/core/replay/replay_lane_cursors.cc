// SPDX-License-Identifier: Apache-2.0
//
// Which logs a ReplayLane reads, and where it begins in each.
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/replay/last_messages.h"
#include "broker/core/replay/replay_lane.h"
#include "broker/core/replay/replay_lanes.h"

namespace belfry::core {
namespace {

// Of a long list: others have their turn in between.
constexpr size_t kTopicsPerTurn = 256;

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
  if (literal ? entry.elsewhere : catalog.shared()) {
    AskOthers();
    return ErrorCode::kNone;
  }
  BeginAfter(catalog.committed());
  if (!literal && start_.at != ReplayStart::At::kNow) {
    ListAgain();
    return ErrorCode::kNone;
  }
  unsure_ = false;
  if (!entry.topic || entry.in_memory) TellForgotten(catalog.ForgottenOf(filter_));
  if (literal) return BeginIn(entry.topic);
  OnListed({});
  return ErrorCode::kNone;
}

bool ReplayLane::live_too() const {
  return filter_.kind != FilterKind::kLiteral && !lanes_.catalog().OnlyReplay(filter_);
}

void ReplayLane::AskOthers() {
  asking_ = true;
  ask_again_ = unsure_ = false;
  ++listings_;
  const bool all_new = filter_.kind != FilterKind::kLiteral && start_.at == ReplayStart::At::kNow;
  lanes_.catalog().List(
      filter_, all_new ? ReplayCatalog::Want::kPositions : ReplayCatalog::Want::kLogs,
      lanes_.AtHome(
          key_, [](ReplayLane& lane, Listing listing) { lane.OnBeginning(std::move(listing)); }));
}

void ReplayLane::OnBeginning(Listing listing) {
  asking_ = false;
  if (refused_ != ErrorCode::kNone) return;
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
  BeginAfter(std::move(listing.committed));
  const bool has_log = filter_.kind == FilterKind::kLiteral && !listing.topics.empty();
  if (!has_log || lanes_.catalog().Find(filter_.text).in_memory) TellForgotten(listing.forgotten);
  if (filter_.kind != FilterKind::kLiteral) {
    OnListed(std::move(listing.topics), !incomplete_);
  } else {
    const auto topic = listing.topics.empty() ? Ref<const ReplayTopic>() : listing.topics.front();
    if (const ErrorCode error = BeginIn(topic); error != ErrorCode::kNone) return Refuse(error);
  }
  // By name, so that a simulation repeats.
  std::set<std::string> heard;
  for (const auto& [topic, at] : heard_) heard.insert(topic);
  for (const std::string& topic : heard) AskAbout(topic);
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
  if (reviewed_.empty()) reviewed_ = as_of_;
  begun_ = true;
}

ErrorCode ReplayLane::BeginIn(const Ref<const ReplayTopic>& topic) {
  if (topic && AddCursor(topic) == nullptr) return refused_;
  if (!topic && start_.at == ReplayStart::At::kOffset && start_.value != 0) {
    return ErrorCode::kBadPosition;
  }
  // Its log is gone, and with it the position.
  if (!topic && !resume_at_.empty()) verdict_ = Verdict::kReset;
  OnListed({});
  return ErrorCode::kNone;
}

void ReplayLane::OnListed(Topics topics, bool all) {
  if (refused_ != ErrorCode::kNone) return;
  for (size_t left = kTopicsPerTurn; left > 0 && !topics.empty(); --left) {
    const Ref<const ReplayTopic> topic = std::move(topics.back());
    topics.pop_back();
    if (topic->dead()) continue;
    // Nothing there to read and nothing lost: a cursor when the first message comes.
    const Offset floor = topic->floor();
    const bool wanted = Find(topic->name()) != nullptr || resume_at_.contains(topic->name()) ||
                        floor != topic->head() || BeginningFor(*topic).TellsLoss(floor);
    if (!wanted) continue;
    Cursor* const cursor = TakeUp(topic);
    if (cursor == nullptr) return;
    cursor->listing = listings_;
    LearnHead(*cursor, topic->head());
  }
  if (!topics.empty()) {
    ++listings_under_way_;
    return lanes_.AtHome(key_, [all](ReplayLane& lane, Topics rest) {
      --lane.listings_under_way_;
      lane.OnListed(std::move(rest), all);
    })(std::move(topics));
  }
  const bool forgets =
      start_.checkpoints != ReplayStart::Checkpoints::kNone && filter_.kind != FilterKind::kLiteral;
  if (all && (start_.values || forgets)) TellGone();
  listed_ = true;
  ResolveIfDone();
  if (all && resolved_) BeginCatchingUp();
  Pump();
}

void ReplayLane::TellGone() {
  for (const auto& [topic, wanted] : resume_at_) {
    PushItem(Gap::OfReset(topic, wanted.next.epoch, wanted.next.offset));
    PushItem(
        TopicAttached{.topic = topic, .verdict = Verdict::kReset, .values_sent = start_.values});
  }
  resume_at_ = {};
}

ReplayLane::Cursor* ReplayLane::TakeUp(const Ref<const ReplayTopic>& topic) {
  Cursor* cursor = Find(topic->name());
  if (cursor == nullptr) {
    cursor = AddCursor(topic);
    if (cursor == nullptr) Refuse(refused_);
    return cursor;
  }
  if (cursor->topic->epoch() != topic->epoch()) return &FollowReset(*cursor, topic);
  return &cursor->topic->log() == &topic->log() ? cursor : FollowMove(*cursor, topic);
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
  return &(cursors_[topic->name()] = std::move(moved));
}

ReplayBeginning ReplayLane::BeginningFor(const ReplayTopic& topic) const {
  const auto resumes = resume_at_.find(topic.name());
  if (resumes != resume_at_.end()) {
    const ReplayStart::TopicNext& wanted = resumes->second;
    const auto continued = start_.continues ? ContinueAt(topic, wanted.next) : std::nullopt;
    return continued ? *continued : ResumeAt(topic, wanted.next, wanted.values_end);
  }
  if (start_.values && lanes_.catalog().Find(topic.name()).keeps_values) return {};
  const KnownStores stores = {.as_of = as_of_, .all = !lanes_.catalog().shared()};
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
  if (!resolved_) verdict_ = Worse(verdict_, cursor.verdict);
  if (start_.at == ReplayStart::At::kLastMatching && !resolved_ && keys_ && start_.value != 0) {
    SearchLast(cursor);
    return &cursor;
  }
  if (!beginning.landmark) {
    Place(cursor, std::move(beginning));
    return &cursor;
  }
  cursor.locating = true;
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
            .keys = *keys_,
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
      // It begins anew when its node is back.
      cursors_.erase(topic->name());
      ResolveIfDone();
      return Pump();
    }
    cursor->locating = false;
    if (error != ErrorCode::kNone && !resolved_) return Refuse(error);
    // Its beginning cannot be found; what is there is more than was asked for, and nothing less.
    ReplayBeginning beginning{.next = error == ErrorCode::kNone ? offset : topic->floor()};
    AddRemoved(*topic, landmark, beginning);
    Place(*cursor, std::move(beginning));
  }
  ResolveIfDone();
  Pump();
}

void ReplayLane::Place(Cursor& cursor, ReplayBeginning beginning) {
  if (cursor.verdict == Verdict::kNew && FollowsReviewed(*cursor.topic)) {
    beginning = {.next = std::max(beginning.next, cursor.topic->begin())};
  }
  cursor.next = cursor.without_values = beginning.next;
  cursor.values_end = beginning.values_end;
  begins_with_gap_ = begins_with_gap_ || beginning.TellsLoss(cursor.topic->floor());
  if (beginning.gap) PushItem(*std::move(beginning.gap));
  // To a client that does not know the topic, the next resume would tell it again.
  if (beginning.gap && !start_.values) QueueAttached(cursor);
  Activate(cursor);
}

void ReplayLane::Activate(Cursor& cursor) {
  cursor.head_seen = std::max(cursor.head_seen, cursor.topic->head());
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
  if (!listed_ || locating_ != 0) return;
  resolved_ = true;
  owner_.OnReplayResolved(*this, ErrorCode::kNone);
  if (!incomplete_) BeginCatchingUp();
  PlanCheckpoint(/*was_useful=*/true);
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
  asking_ = true;
  asked_unsure_ = std::exchange(unsure_, false);
  ++listings_;
  review_.reset();
  lanes_.catalog().List(filter_, ReplayCatalog::Want::kLogs,
                        lanes_.AtHome(key_, [](ReplayLane& lane, Listing listing) {
                          lane.OnListedAgain(std::move(listing));
                        }));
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
  asking_ = false;
  const bool all = listing.complete();
  if (all) trouble_told_ = ErrorCode::kNone;
  // Also of a partial listing: that of a pattern stays partial while any node is away.
  if (asked_unsure_) CheckLogsInMemory(listing.topics);
  BeginReview(listing);
  OnListed(std::move(listing.topics), all);
  if (ask_again_) ListAgain();
}

void ReplayLane::CheckLogsInMemory(const Topics& listed) {
  absl::flat_hash_set<Epoch> there;
  for (const Ref<const ReplayTopic>& log : listed) there.insert(log->epoch());
  for (const auto& [name, known] : cursors_) {
    const Ref<const ReplayTopic> log = known.topic;
    if (known.reset_told || there.contains(log->epoch())) continue;
    if (!lanes_.catalog().Find(name).in_memory) continue;
    // The listing may be older than the log, so it proves nothing.
    lanes_.catalog().List(
        {FilterKind::kLiteral, name}, ReplayCatalog::Want::kLogs,
        lanes_.AtHome(key_, [log](ReplayLane& lane, const Listing& now) {
          lane.Unpark();
          Cursor* const cursor = lane.Find(log->name());
          if (now.error != ErrorCode::kNone || !now.topics.empty() || cursor == nullptr) return;
          if (cursor->topic.get() != log.get() || !cursor->attached || cursor->reset_told) return;
          lane.TellReset(*cursor);
          if (!lane.start_.values) return;
          lane.PushItem(
              TopicAttached{.topic = log->name(), .verdict = Verdict::kReset, .values_sent = true});
        }));
  }
}

ReplayLane::Cursor* ReplayLane::Meet(std::string_view topic, const Position& at) {
  const ReplayCatalog::Entry entry =
      begun_ ? lanes_.catalog().Find(topic) : ReplayCatalog::Entry{.elsewhere = true};
  if (entry.elsewhere) {
    const auto [heard, is_new] = heard_.insert_or_assign(std::string(topic), at);
    if (is_new && begun_) AskAbout(heard->first);
    return nullptr;
  }
  // A log that has gone meanwhile.
  if (!entry.topic || entry.topic->epoch() != at.epoch) return nullptr;
  return TakeUp(entry.topic);
}

void ReplayLane::AskAbout(const std::string& topic) {
  lanes_.catalog().List({FilterKind::kLiteral, topic}, ReplayCatalog::Want::kLogs,
                        lanes_.AtHome(key_, [topic](ReplayLane& lane, const Listing& listing) {
                          lane.OnToldOf(topic, listing);
                        }));
}

void ReplayLane::OnToldOf(const std::string& topic, const Listing& listing) {
  if (refused_ != ErrorCode::kNone) return;
  const auto heard = heard_.extract(topic);
  for (const Ref<const ReplayTopic>& log : listing.topics) {
    Cursor* const cursor = TakeUp(log);
    if (cursor == nullptr) return;
    // More may have been heard of than its node had when it answered.
    const Position& last = heard.mapped();
    LearnHead(*cursor, std::max(log->head(), last.epoch == log->epoch() ? last.offset + 1 : 0));
  }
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
  const bool is_whole = cursor.topic->dead() && cursor.topic->idle() && !cursor.locating &&
                        cursor.next >= cursor.topic->head() && !start_.continues;
  if (is_whole) continued = ReplayBeginning{.next = std::min(topic->floor(), topic->begin())};
  if (continued) {
    cursors_.erase(topic->name());
    Cursor& fresh = cursors_[topic->name()] = {
        .topic = topic, .verdict = continued->verdict, .listing = listings_};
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
