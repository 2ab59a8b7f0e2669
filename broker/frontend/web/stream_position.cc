// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/stream_position.h"

#include <algorithm>
#include <utility>

#include "broker/core/message/message_id.h"

namespace belfry::frontend::web {
namespace {

using At = core::ReplayStart::At;
using Kind = DefaultStart::Kind;

// Above every core::SweepOrder.
constexpr uint64_t kAllTopics = uint64_t{1} << 32;

auto FindStore(auto& stores, uint64_t store) {
  return std::ranges::find(stores, store, &core::StorePosition::store);
}

// Each store gets the lower of its sequences.
void Merge(const std::vector<core::StorePosition>& one, std::vector<core::StorePosition>& all) {
  for (const core::StorePosition& store : one) {
    const auto known = FindStore(all, store.store);
    if (known == all.end()) {
      all.push_back(store);
    } else {
      known->sequence = std::min(known->sequence, store.sequence);
    }
  }
}

// The commits after which the rest's swept topics continue. With kCommits that can be all topics.
const std::vector<core::StorePosition>& SweptCommits(const DefaultStart& rest) {
  return rest.swept.below == 0 ? rest.as_of : rest.swept.as_of;
}

// Makes `all` cover `one`, too.
void Merge(const DefaultStart& one, DefaultStart& all) {
  const bool is_first = all.kind == Kind::kNone;
  const uint64_t below =
      one.swept.below == 0 && one.kind == Kind::kCommits ? kAllTopics : one.swept.below;
  all.swept.below = is_first ? below : std::min(all.swept.below, below);
  Merge(SweptCommits(one), all.swept.as_of);
  all.time_unix_us = is_first ? one.time_unix_us : std::min(all.time_unix_us, one.time_unix_us);
  all.kind = std::max(all.kind, one.kind);
  Merge(one.as_of, all.as_of);
}

// A pattern reads all of a store that it does not know. A store in memory stays named, because only
// that shows its loss.
void ResetUnknown(std::vector<core::StorePosition>& stores,
                  const std::vector<const DefaultStart*>& of_patterns, const auto& known_to) {
  const auto is_unknown = [&](const core::StorePosition& store) {
    return std::ranges::any_of(of_patterns, [&](const DefaultStart* rest) {
      return !core::SequenceOf(known_to(*rest), store.store);
    });
  };
  for (core::StorePosition& store : stores) {
    if (is_unknown(store)) store.sequence = 0;
  }
  std::erase_if(stores, [&](const core::StorePosition& store) {
    return !core::IsMemoryStore(store.store) && is_unknown(store);
  });
}

}  // namespace

void AskForCheckpoints(FilterView filter, core::ReplayStart& start) {
  start.checkpoints = true;
  start.sweeps = !start.values && filter.kind != FilterKind::kLiteral;
}

StreamPosition::StreamPosition(const std::vector<Filter>& filters, size_t id_bytes_max)
    : id_bytes_max_(id_bytes_max) {
  for (const Filter& filter : filters) parts_.push_back({filter});
}

void StreamPosition::OnStart(uint32_t id, const std::optional<core::ReplayStart>& start,
                             int64_t now_unix_us) {
  Part& part = parts_[id];
  heads_ = {};
  while (!part.topics.empty()) Forget(part, part.topics.begin()->first);
  if (part.state != Part::State::kLive) --with_start_;
  part = {part.filter};
  if (!start) return;
  ++with_start_;
  has_values_ = has_values_ || start->values;
  part.state = Part::State::kStarting;
  part.at = start->at;
  if (start->at == At::kTime) {
    part.rest = {Kind::kTime, start->reported, start->value};
  } else if (start->at == At::kResume) {
    part.rest = {start->others_from_earliest ? Kind::kEarliest : Kind::kCommits,
                 start->others_after, start->value};
  } else if (start->at == At::kEarliest) {
    part.rest.kind = Kind::kEarliest;
  } else if (start->at == At::kNow || start->at == At::kState) {
    part.rest.time_unix_us = core::TimeBeforeCommits(now_unix_us);
  }
  part.rest.swept = start->swept;
  for (const core::ReplayStart::TopicNext& topic : start->topics) {
    Advance(part, topic.topic, topic.next, /*is_active=*/false);
  }
}

void StreamPosition::OnResult(const core::SubscribeResult& result) {
  Part& part = parts_[result.id];
  if (part.state == Part::State::kLive) return;
  heads_ = {};
  if (result.error != ErrorCode::kNone) {
    part.state = Part::State::kRefused;
    return;
  }
  part.state = Part::State::kReading;
  by_lane_[result.lane] = result.id;
  if (part.rest.kind == Kind::kNone) {
    part.rest.kind =
        part.at == At::kNow || part.at == At::kState ? Kind::kCommits : Kind::kEarliest;
  }
  if (part.rest.kind != Kind::kTime || part.rest.as_of.empty()) part.rest.as_of = result.as_of;
}

StreamPosition::Part* StreamPosition::PartOf(uint32_t lane) {
  const auto found = by_lane_.find(lane);
  return found == by_lane_.end() ? nullptr : &parts_[found->second];
}

void StreamPosition::OnAttached(uint32_t lane, const core::TopicAttached& attached) {
  Part* const part = PartOf(lane);
  if (part == nullptr) return;
  if (attached.checkpoint != nullptr) return OnCheckpoint(*part, *attached.checkpoint);
  // The log is gone; or the topic begins with its entries, as it does without a position.
  if (attached.next.epoch == 0 || (has_values_ && attached.next.offset == 0)) {
    return Forget(*part, attached.topic);
  }
  Advance(*part, attached.topic, attached.next, /*is_active=*/false);
}

void StreamPosition::OnGap(uint32_t lane, const core::Gap& gap) {
  Part* const part = PartOf(lane);
  if (part == nullptr) return;
  // The id has the lowest checkpoint of all filters.
  for (Part& each : parts_) each.has_gap = true;
  // The client drops its entries, so a resume must send them all.
  if (has_values_) return;
  for (const core::TopicGap& lost : gap.topics) {
    const auto known = part->topics.find(lost.topic);
    if (known == part->topics.end()) continue;
    const core::Position next = known->second->next;
    if (next.epoch != lost.epoch || next.offset >= lost.to) continue;
    Advance(*part, lost.topic, {lost.epoch, lost.to}, /*is_active=*/true);
  }
}

void StreamPosition::OnCaughtUp(uint32_t lane) {
  if (Part* const part = PartOf(lane)) part->caught_up = true;
}

bool StreamPosition::has_caught_up() const {
  return std::ranges::all_of(parts_, [](const Part& part) {
    return part.caught_up || part.state == Part::State::kLive ||
           part.state == Part::State::kRefused;
  });
}

void StreamPosition::OnMessage(uint32_t lane, std::string_view topic,
                               const core::Position& position) {
  if (Part* const part = PartOf(lane)) {
    Advance(*part, topic, {position.epoch, position.offset + 1}, /*is_active=*/true);
  }
}

void StreamPosition::Advance(Part& part, std::string_view topic, const core::Position& next,
                             bool is_active) {
  has_news_ = true;
  const auto known = part.topics.find(topic);
  auto entry = known == part.topics.end() ? entries_.end() : known->second;
  if (entry == entries_.end()) {
    const auto index = static_cast<uint32_t>(&part - parts_.data());
    entry = entries_.insert(entry, {index, std::string(topic), next});
    part.topics.emplace(entry->topic, entry);
    if (part.filter.kind == FilterKind::kLiteral) heads_ = {};
  }
  entry->next = next;
  if (is_active) entries_.splice(entries_.begin(), entries_, entry);
}

void StreamPosition::Forget(Part& part, std::string_view topic) {
  const auto known = part.topics.find(topic);
  if (known == part.topics.end()) return;
  const auto entry = known->second;
  part.topics.erase(known);
  entries_.erase(entry);
  heads_ = {};
}

void StreamPosition::OnCheckpoint(Part& part, const core::Checkpoint& checkpoint) {
  heads_ = {};
  if (checkpoint.below != 0) {
    part.rest.swept = {checkpoint.as_of, checkpoint.below};
  } else if (checkpoint.advances) {
    const uint64_t time = checkpoint.unix_us == 0 ? part.rest.time_unix_us : checkpoint.unix_us;
    part.rest = {Kind::kCommits, checkpoint.as_of, time};
  }
  for (const std::string& topic : checkpoint.forgotten) Forget(part, topic);
  is_urgent_ = is_urgent_ || !checkpoint.forgotten.empty();
  // The id's checkpoint is the lowest of all filters. Until it has passed the forgotten topics, a
  // resume would report their messages as lost.
  others_lag_ = others_lag_ || (!checkpoint.forgotten.empty() && with_start_ > 1);
  if (!checkpoint.advances) return;
  const bool has_all = (std::exchange(part.awaits_checkpoint, false) || overflows_) &&
                       std::ranges::none_of(parts_, &Part::awaits_checkpoint);
  is_urgent_ = std::exchange(part.has_gap, false) || has_all || is_urgent_;
}

bool StreamPosition::TakeWishForCheckpoint() {
  const bool lacks_positions = overflows_ && std::exchange(has_news_, false);
  if (has_values_ || !(std::exchange(others_lag_, false) || lacks_positions)) return false;
  for (Part& part : parts_) part.awaits_checkpoint = part.state == Part::State::kReading;
  return true;
}

// ---- the id

const StreamIdWriter::Head& StreamPosition::HeadOf(bool covers_all) {
  std::optional<StreamIdWriter::Head>& cached = heads_[covers_all ? 1 : 0];
  if (cached) return *cached;
  // A topic that begins with its entries again would not report the keys that were deleted.
  StreamIdWriter::Head& head =
      cached.emplace(StreamIdWriter::Head{.filters = parts_.size(),
                                          .covers_all = covers_all,
                                          .has_hole = owes_gap_ || (covers_all && has_values_)});
  std::vector<const DefaultStart*> of_patterns;
  for (const Part& part : parts_) {
    // The client has been told of a refusal.
    if (part.state == Part::State::kRefused) continue;
    const bool is_literal = part.filter.kind == FilterKind::kLiteral;
    if (part.rest.kind == Kind::kNone) {
      head.has_hole = true;
    } else if (covers_all || !is_literal || part.topics.empty()) {
      Merge(part.rest, head.rest);
      if (!is_literal) of_patterns.push_back(&part.rest);
    }
  }
  ResetUnknown(
      head.rest.as_of, of_patterns,
      [](const DefaultStart& rest) -> const auto& { return rest.as_of; });
  if (head.rest.kind == Kind::kTime) head.rest.FallBackToTime();
  ResetUnknown(head.rest.swept.as_of, of_patterns, SweptCommits);
  // While all positions fit, they say more than a sweep.
  if (!covers_all || head.rest.swept.below == kAllTopics) head.rest.swept = {};
  return head;
}

std::string StreamPosition::Id() {
  if (is_live()) return std::string(kLiveId);
  const bool is_one_topic = parts_.size() == 1 && parts_[0].filter.kind == FilterKind::kLiteral;
  if (is_one_topic && !entries_.empty() && entries_.front().next.offset > 0) {
    return core::IdOf({entries_.front().next.epoch, entries_.front().next.offset - 1});
  }
  for (;; overflows_ = true) {
    StreamIdWriter writer(HeadOf(/*covers_all=*/overflows_), id_bytes_max_);
    auto left_out = std::ranges::find_if_not(entries_, [&](const Entry& entry) {
      return writer.Add(entry.part, parts_[entry.part].filter, entry.topic, entry.next);
    });
    if (left_out != entries_.end() && !overflows_) continue;
    while (left_out != entries_.end()) {
      parts_[left_out->part].topics.erase(left_out->topic);
      left_out = entries_.erase(left_out);
    }
    return writer.Finish();
  }
}

}  // namespace belfry::frontend::web
