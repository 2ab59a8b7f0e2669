// SPDX-License-Identifier: Apache-2.0
//
// The part of ReplayLane that reports lost messages that no log shows any more. Whatever removes a
// message leaves one of these traces in the next listing:
//
//     a log, or the row of a forgotten one     the cursor reports it (replay_beginning.h)
//     no log for a position or a cursor        a reset of that topic
//     a store's summary, or its loss mark      one gap without topics
//     a store of the checkpoint is missing     the same
//     a shard's former leader is missing       the same
#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/replay/replay_lane.h"
#include "broker/core/replay/replay_lanes.h"
#include "broker/core/replay/store_succession.h"

namespace belfry::core {

// ---- logs without a position

void ReplayLane::TellLostLogs(const Listing& listing) {
  // A mirror has a position in each topic with entries, and is owed nothing else.
  if (start_.values || HasExactPosition() || reviewed_.empty()) return;
  const bool is_first = !resolved_ && start_.at != ReplayStart::At::kResume;
  if (is_first && start_.at != ReplayStart::At::kTime) return;
  bool is_expired = false;
  bool is_lost = is_first && start_.names_no_stores && listing.memory_since_unix_us > start_.value;
  for (const Forgotten& one : listing.forgotten) {
    const uint64_t known = SequenceOf(reviewed_, one.store).value_or(0);
    if (one.is_loss_mark()) {
      // A mark is at least the wall clock of the loss.
      is_lost = is_lost || (is_first ? start_.resumes_by_time && one.last.commit > start_.value
                                     : one.last.commit > known);
    } else if (is_first) {
      is_expired = is_expired || one.last.time_unix_us >= start_.value;
    } else if (asked_unsure_ && !Mutated(Mutant::kSummaryIgnored)) {
      is_expired = is_expired || std::max(one.last.commit, has_backlog_ ? one.since : 0) > known;
    }
  }
  ExpectedStores expected = ExpectedStores::kAll;
  if (filter_.kind == FilterKind::kLiteral) {
    const bool has_one_home = lanes_.catalog().Find(filter_.text).replicas == 1;
    expected = has_one_home ? ExpectedStores::kServing : ExpectedStores::kAllMemory;
  }
  std::vector<StorePosition> checkpoint = reviewed_;
  // After a partial first listing, the other nodes' stores look like successors of a missing disk.
  if (incomplete_ && start_.at == ReplayStart::At::kEarliest) {
    std::erase_if(checkpoint, [](const StorePosition& one) { return !IsMemoryStore(one.store); });
  }
  is_lost = is_lost || (ShowsReplacedStore(listing, checkpoint, expected) &&
                        !Mutated(Mutant::kMissingStoreIgnored));
  is_lost = is_lost || (!is_first && MayHaveMissedStore(listing));
  if (!is_lost && !is_expired) return;
  begins_with_gap_ = begins_with_gap_ || !resolved_;
  PushItem(Gap::OfUnknownCount(is_lost ? GapCause::kTopicReset : GapCause::kRetention));
}

bool ReplayLane::MayHaveMissedStore(const Listing& listing) const {
  // The reader has just had a reset, from a listing of the topic's leader alone.
  const bool is_widening =
      has_reviewed_ && incomplete_ && !asked_unsure_ && filter_.kind == FilterKind::kLiteral;
  const bool lacks_leader = std::ranges::any_of(listing.takeovers, [&](const Takeover& one) {
    const uint64_t known = SequenceOf(reviewed_, one.store).value_or(is_widening ? one.commit : 0);
    return one.commit > known && !SequenceOf(listing.committed, one.from);
  });
  if (lacks_leader) return true;
  // A reader of a wildcard can begin while an owner is down, which may restart before it resumes.
  const ReplayCatalog& catalog = lanes_.catalog();
  if (has_reviewed_ || start_.at != ReplayStart::At::kResume || !catalog.shared() ||
      filter_.kind == FilterKind::kLiteral) {
    return false;
  }
  const auto is_unknown = [this](uint64_t store) {
    return IsMemoryStore(store) && !SequenceOf(reviewed_, store);
  };
  return std::ranges::any_of(listing.serving, is_unknown) &&
         catalog.PlacementOf(filter_).replicas.contains(1);
}

void ReplayLane::OnLogDeleted(const std::string& topic) {
  const Cursor* const cursor = Find(topic);
  if (start_.values && cursor != nullptr && refused_ == ErrorCode::kNone)
    LookUp(topic, cursor->topic);
}

void ReplayLane::TellVanished(const std::string& topic, const Position& hint) {
  if (start_.values || Mutated(Mutant::kVanishedHintUntold)) return;
  Cursor* const cursor = Find(topic);
  if (cursor != nullptr && cursor->topic->epoch() == hint.epoch) {
    if (hint.offset >= cursor->next) TellReset(*cursor);
    return;
  }
  if (cursor != nullptr && cursor->former.epoch == hint.epoch &&
      hint.offset < cursor->former.offset) {
    return;
  }
  if (std::exchange(vanished_, hint.epoch) == hint.epoch) return;
  PushItem(Gap::OfReset(topic, hint.epoch, hint.offset));
}

void ReplayLane::LoseTrack() {
  unsure_ = incomplete_ = true;
  review_.reset();
  waiting_.reset();
  if (std::exchange(catching_up_, std::nullopt)) start_.wants_caught_up = true;
}

// ---- positions and cursors without a log

void ReplayLane::TellUnlisted(const Listing& listing) {
  const bool all = listing.complete();
  all ? TellLostLogs(listing) : void(unsure_ = unsure_ || asked_unsure_);
  const bool was_sure = !asked_unsure_ && is_sure();
  const bool checks_cursors = !was_sure || start_.values || !listing.forgotten.empty();
  if (resume_at_.empty() && !checks_cursors) return;
  TopicMap<Epoch, std::string_view> listed;
  for (const Ref<const ReplayTopic>& log : listing.topics) {
    if (!log->dead() || log->forgotten()) listed[log->name()] = log->epoch();
  }
  const auto is_in_memory = [this](std::string_view topic) {
    return lanes_.catalog().Find(topic).in_memory;
  };
  // Order by name to keep simulations deterministic.
  std::set<std::string> unlisted;
  for (const auto& [topic, wanted] : resume_at_) {
    if (all && !wanted.reset_told && !listed.contains(topic)) unlisted.insert(topic);
  }
  const bool had_position = HasExactPosition();
  for (const std::string& topic : unlisted) {
    // Only a store on disk keeps rows for forgotten topics, and a wildcard lists the recent ones.
    const bool may_have_row =
        filter_.kind != FilterKind::kLiteral && !is_in_memory(topic) && Matches(filter_, topic);
    may_have_row ? LookUp(topic, {}) : TellGone(topic);
  }
  // This listing came from the topic's leader alone. A checkpoint that replaces the position must
  // cover the stores of all nodes that may become the topic's leader.
  if (had_position && !HasExactPosition() && !start_.values && lanes_.catalog().shared()) {
    incomplete_ = ask_again_ = true;
  }
  unlisted.clear();
  for (const auto& [topic, cursor] : cursors_) {
    const auto found = listed.find(topic);
    const bool is_replaced = found != listed.end() && found->second != cursor.topic->epoch();
    if (cursor.reset_told || cursor.topic->forgotten()) continue;
    if (was_sure && is_replaced && cursor.listing < listings_) NoteIfForgotten(cursor, listing);
    if (found != listed.end() || (was_sure && !start_.values)) continue;
    // A wildcard listing stays partial while any node is away. A log in memory ends with its node,
    // and no message may follow that would show it.
    if (all || is_in_memory(topic)) unlisted.emplace(topic);
  }
  // The listing may be older than these logs, so it proves nothing.
  for (const std::string& topic : unlisted) LookUp(topic, Find(topic)->topic, was_sure);
}

void ReplayLane::LookUp(const std::string& topic, const Ref<const ReplayTopic>& log,
                        bool was_sure) {
  ++looking_up_;
  lanes_.catalog().List(
      {FilterKind::kLiteral, topic}, ReplayCatalog::Want::kForReader,
      lanes_.AtHome(key_, [topic, log, was_sure](ReplayLane& lane, const Listing& listing) {
        lane.OnLookedUp(topic, log, was_sure, listing);
      }));
}

void ReplayLane::OnLookedUp(const std::string& topic, const Ref<const ReplayTopic>& log,
                            bool was_sure, const Listing& listing) {
  Unpark();
  --looking_up_;
  if (refused_ != ErrorCode::kNone) return;
  Cursor* cursor = Find(topic);
  if (!listing.complete()) {
    LoseTrack();
  } else if (cursor != nullptr && cursor->topic.get() != log.get()) {
    // A hint has shown which log the topic has.
  } else if (!listing.topics.empty()) {
    cursor = TakeUp(listing.topics.front());
    if (cursor == nullptr) return;
    LearnHead(*cursor, listing.topics.front()->head());
  } else if (cursor == nullptr) {
    TellGone(topic);
  } else {
    if (was_sure) NoteIfForgotten(*cursor, listing);
    const bool was_told = cursor->reset_told;
    if (!cursor->topic->forgotten()) TellGone(*cursor);
    // The mirror has dropped the topic, so late messages of its log must not follow.
    if (start_.values && cursor->reset_told && !was_told) cursors_.erase(cursors_.find(topic));
  }
  ResolveIfDone();
  Pump();
}

void ReplayLane::NoteIfForgotten(const Cursor& cursor, const Listing& listing) const {
  const ReplayTopic& log = *cursor.topic;
  const uint64_t store = log.log().StoreOf(log);
  // This node's own handles already track the state of their logs.
  if (!IsMemoryStore(store) || !lanes_.catalog().Find(log.name()).elsewhere) return;
  const bool is_summarized = std::ranges::any_of(listing.forgotten, [&](const Forgotten& one) {
    return one.store == store && one.last.commit >= log.last_commit();
  });
  if (!is_summarized || cursor.locating || cursor.is_owed() || log.dead()) return;
  log.Commit(std::max(log.head(), cursor.next), log.last_commit());
  log.Forget();
}

void ReplayLane::TellGone(const std::string& topic) {
  const auto found = resume_at_.find(topic);
  if (found == resume_at_.end() || std::exchange(found->second.reset_told, true)) return;
  if (!resolved_ && filter_.kind == FilterKind::kLiteral) verdict_ = Verdict::kReset;
  begins_with_gap_ = begins_with_gap_ || !resolved_;
  const Position& next = found->second.next;
  if (!Mutated(Mutant::kGoneLogUntold)) PushItem(Gap::OfReset(topic, next.epoch, next.offset));
  // Only these readers know a TopicAttached without a position.
  if (!start_.values && !start_.checkpoints) return;
  PushItem(TopicAttached{.topic = topic, .verdict = Verdict::kReset, .values_sent = start_.values});
  resume_at_.erase(found);
}

void ReplayLane::TellGone(Cursor& cursor) {
  if (cursor.reset_told || !(cursor.attached || cursor.is_owed())) return;
  TellReset(cursor);
  if (!start_.values) return;
  // A mirror drops the topic's entries.
  PushItem(TopicAttached{
      .topic = cursor.topic->name(), .verdict = Verdict::kReset, .values_sent = true});
}

}  // namespace belfry::core
