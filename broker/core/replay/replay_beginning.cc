// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/replay_beginning.h"

#include <algorithm>

#include "broker/core/node/mutant.h"

namespace belfry::core {
namespace {

// `before`: it was committed in the store that the log was in before.
bool Reached(const Removed::Stored& message, bool before, const Landmark& landmark) {
  switch (landmark.kind) {
    case Landmark::Kind::kTime:
      return message.time_unix_us >= landmark.value;
    case Landmark::Kind::kCommit:
      return !before && message.commit > landmark.value;
    case Landmark::Kind::kCommitBefore:
      return !before || message.commit > landmark.value;
  }
  return false;
}

// Behind what the lane knows of the topic's store. None: it does not know that store.
std::optional<Landmark> AfterKnown(const ReplayTopic& topic, const KnownStores& stores) {
  const std::optional<uint64_t> known = SequenceOf(stores.as_of, topic.log().StoreOf(topic));
  const Moved& moved = topic.moved();
  if (moved.store != 0 && (!known || *known < moved.commit)) {
    const std::optional<uint64_t> before = SequenceOf(stores.as_of, moved.store);
    if (!before) return std::nullopt;
    return Landmark{Landmark::Kind::kCommitBefore, *before};
  }
  if (!known) return std::nullopt;
  return Landmark{Landmark::Kind::kCommit, *known};
}

ReplayBeginning InAnUnknownStore(const ReplayTopic& topic, const KnownStores& stores) {
  ReplayBeginning beginning{.next = topic.floor()};
  // Nothing to count from: it begins with what there is.
  if (stores.as_of.empty() || beginning.next == 0) return beginning;
  if (stores.all) {
    beginning.next = 0;
  } else {
    beginning.gap = Gap::OfUnknownRetention(topic.name(), topic.epoch(), beginning.next);
  }
  return beginning;
}

// What only the log can find, it is asked for; of one that is empty there is nothing to find.
ReplayBeginning Behind(const ReplayTopic& topic, const Landmark& landmark) {
  const Offset floor = topic.floor();
  ReplayBeginning beginning{.next = topic.head()};
  if (floor == beginning.next) {
    AddRemoved(topic, landmark, beginning);
  } else {
    beginning.landmark = landmark;
  }
  return beginning;
}

ReplayBeginning AfterAsOf(const ReplayTopic& topic, const KnownStores& stores) {
  const std::optional<Landmark> known = AfterKnown(topic, stores);
  if (!known) return InAnUnknownStore(topic, stores);
  // In this order: see ReplayTopic::last_commit.
  const Offset head = topic.head();
  const bool here = known->kind == Landmark::Kind::kCommit;
  if (here && topic.last_commit() <= known->value) return {.next = head};
  return Behind(topic, *known);
}

}  // namespace

void AddRemoved(const ReplayTopic& topic, const Landmark& landmark, ReplayBeginning& beginning) {
  // In this order: see ReplayTopic::removed. One above the floor: the message before is still
  // there, and not wanted.
  const Offset floor = topic.floor();
  if (beginning.next > floor) return;
  const Removed removed = topic.removed();
  const bool has_moved = topic.moved().store != 0;
  const bool last_before = has_moved && floor <= topic.moved().end;
  if (removed.last.commit == 0 || !Reached(removed.last, last_before, landmark)) return;
  if (removed.first.commit != 0 && Reached(removed.first, has_moved, landmark)) {
    beginning.next = 0;
  } else {
    beginning.gap = Gap::OfUnknownRetention(topic.name(), topic.epoch(), beginning.next);
  }
}

ReplayBeginning BeginningOfLater(const ReplayTopic& topic, const KnownStores& stores, bool unread) {
  const Offset floor = topic.floor();
  ReplayBeginning beginning{.next = floor};
  if (floor == 0 || Mutated(Mutant::kNewTopicFromFloor)) return beginning;
  const std::optional<Landmark> known = AfterKnown(topic, stores);
  if (!known) return InAnUnknownStore(topic, stores);
  AddRemoved(topic, *known, beginning);
  const uint64_t sequence = known->kind == Landmark::Kind::kCommit ? known->value : 0;
  // Of a forgotten topic that has moved, `last` is as late as `since` was in the former store.
  const bool is_judged = topic.forgotten() && known->kind == Landmark::Kind::kCommitBefore;
  const bool may_miss_older =
      unread && !is_judged && !beginning.TellsLoss(floor) && topic.removed().since > sequence;
  if (may_miss_older) beginning.gap = Gap::OfUnknownRetention(topic.name(), topic.epoch(), floor);
  return beginning;
}

ReplayBeginning CountBack(const ReplayTopic& topic, ReplayBeginning after,
                          const KnownStores& stores) {
  if (after.back == 0) return after;
  const Offset next = after.next - std::min(after.next, after.back);
  if (next > topic.floor()) return {.next = next};
  return BeginningOfLater(topic, stores, /*unread=*/true);
}

ReplayBeginning BeginningOf(const ReplayTopic& topic, const ReplayStart& start,
                            const KnownStores& stores) {
  const Offset floor = topic.floor();
  const Offset head = topic.head();
  ReplayBeginning beginning;
  switch (start.at) {
    case ReplayStart::At::kEarliest:
      beginning.next = floor;
      break;
    case ReplayStart::At::kLastN:
      beginning.next = head - std::min(head, start.value);
      break;
    // With keys, the lane searches the log.
    case ReplayStart::At::kLastMatching:
      beginning.next = std::max(floor, head - std::min(head, start.value));
      break;
    case ReplayStart::At::kOffset:
      beginning = ResumeAt(topic, {topic.epoch(), start.value});
      // It resumes nothing.
      if (beginning.verdict == Verdict::kResumed) beginning.verdict = Verdict::kNew;
      break;
    case ReplayStart::At::kTime:
      return Behind(topic, {Landmark::Kind::kTime, start.value});
    case ReplayStart::At::kNow:
    // Of a topic that keeps no values; see ReplayLane.
    case ReplayStart::At::kState:
      return AfterAsOf(topic, stores);
    case ReplayStart::At::kResume:
      if (start.others_since != 0 && !topic.past().empty() && !AfterKnown(topic, stores)) {
        return Behind(topic, {Landmark::Kind::kTime, start.others_since});
      }
      if (start.others_from_earliest && start.others_last != 0) {
        beginning = AfterAsOf(topic, stores);
        beginning.back = start.others_last;
        return beginning.landmark ? beginning : CountBack(topic, beginning, stores);
      }
      return start.others_from_earliest && !start.values
                 ? BeginningOfLater(topic, stores, /*unread=*/true)
                 : AfterAsOf(topic, stores);
  }
  return beginning;
}

ReplayBeginning ResumeAt(const ReplayTopic& topic, const Position& wanted, Offset values_end) {
  ReplayBeginning beginning;
  const Offset floor = topic.floor();
  beginning.next = wanted.offset;
  if (wanted.epoch != topic.epoch()) {
    beginning.next = std::min(floor, topic.begin());
    beginning.verdict = Verdict::kReset;
    beginning.gap = Gap::OfReset(topic.name(), wanted.epoch, wanted.offset);
  } else if (wanted.offset > topic.head()) {
    beginning.error = ErrorCode::kBadPosition;
  } else if (wanted.offset < values_end && floor <= values_end && values_end <= topic.head()) {
    // The log still has all that has changed since the first of the values was read.
    beginning.verdict = Verdict::kResumed;
    beginning.values_end = values_end;
  } else if (wanted.offset < floor) {
    beginning.next = floor;
    beginning.verdict = Verdict::kGapped;
    beginning.gap = Gap::OfRetention(topic.name(), topic.epoch(), wanted.offset, floor);
  } else {
    beginning.verdict = Verdict::kResumed;
    if (Mutated(Mutant::kResumeSkipsOne) && wanted.offset < topic.head()) ++beginning.next;
  }
  return beginning;
}

std::optional<ReplayBeginning> ContinueAt(const ReplayTopic& topic, const Position& wanted) {
  const std::optional<Offset> end = topic.EndOf(wanted.epoch);
  if (!end) return std::nullopt;
  ReplayBeginning beginning{.next = std::min(wanted.offset, *end),
                            .verdict = Verdict::kReset,
                            .gap = Gap::OfReset(topic.name(), wanted.epoch, wanted.offset)};
  beginning.gap->topics.front().continued = {topic.epoch(), *end};
  return beginning;
}

}  // namespace belfry::core
