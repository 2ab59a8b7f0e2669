// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/live_lane.h"

#include <algorithm>
#include <utility>

#include "broker/core/node/mutant.h"
#include "common/topic/topic.h"

namespace belfry::core {

namespace {

// Holes are swept when they are more than half of a queue of at least so many places.
constexpr size_t kSweepFrom = 64;
// How many queued records the shares learn with each message that comes while the lane is nearly
// full: more than two, so that they know all when it is; and with each eviction, should they not.
// Few, because a fan-out may meet thousands of full lanes.
constexpr size_t kLearnedByPush = 4;
constexpr size_t kLearnedByEviction = 64;
// A warning is due at half of a bound, and again after less than a quarter was used.
constexpr size_t kWarnPart = 2;
constexpr size_t kCalmPart = 4;
// DROP_NEWEST takes messages again when less than half of its bounds is used, so that losses come
// in few long runs.
constexpr size_t kReopenPart = 2;
// A group is at most this part of either bound. One that is more than the second part of what the
// lane holds is not lost as a whole.
constexpr size_t kGroupPart = 32;
constexpr size_t kLostTogetherPart = 16;

}  // namespace

size_t LiveLane::TopicKeyHash::operator()(const TopicKey& key) const {
  return TopicHash(key.topic) * 31 + TopicHash(key.key);
}

size_t LiveLane::bytes_with_shares() const {
  return shares_ == nullptr ? bytes_ : bytes_ + shares_->memory_bytes();
}

bool LiveLane::Fits(size_t messages, size_t cost) const {
  return live_ == 0 || (bytes_with_shares() + cost <= bounds_.bytes_max &&
                        messages_ + messages <= bounds_.messages_max);
}

bool LiveLane::TakesGroup(const RecordGroup& group) const {
  return policy() != OverflowPolicy::kConflate &&
         group.size() <= bounds_.messages_max / kGroupPart &&
         group.memory_bytes() <= bounds_.bytes_max / kGroupPart;
}

bool LiveLane::Below(size_t part, Instant now) const {
  const int64_t parts = static_cast<int64_t>(part);
  return bytes_ * part < bounds_.bytes_max && messages_ * part < bounds_.messages_max &&
         oldest_age(now) * parts < bounds_.age_max;
}

Duration LiveLane::oldest_age(Instant now) const {
  return entries_.empty() ? Duration(0) : LaneTime(now) - entries_.front().queued_at;
}

void LiveLane::Deliver(const Delivery& delivery, Instant now) {
  if (!accepted_.Contains(delivery.cut)) return;
  if (delivery.is_last && owner_.CutThrough(*this, delivery, now)) return;
  Pushed all;
  const auto push = [&](Parcel parcel) {
    const Pushed pushed = Push(std::move(parcel), now);
    all.dropped += pushed.dropped;
    all.conflated += pushed.conflated;
    all.overflowed = all.overflowed || pushed.overflowed;
  };
  if (delivery.group == nullptr) {
    for (RefLoan<const Record>& record : delivery.records) push(record.Take());
  } else if (TakesGroup(delivery.group->object())) {
    push(delivery.group->Take());
  } else {
    for (const Ref<const Record>& record : delivery.group->object().records()) push(record);
  }
  owner_.OnQueued(*this, all, now);
}

void LiveLane::OnLoss(std::string_view topic, uint64_t count, uint64_t /*fanout_number*/) {
  Gap gap{GapCause::kPeerLink};
  gap.Add(topic, count);
  PushGap(gap);
  lost_on_links_ += count;
  owner_.OnGap();
}

LiveLane::Pushed LiveLane::Push(Parcel parcel, Instant now) {
  Pushed pushed;
  if (policy() == OverflowPolicy::kConflate) pushed.conflated = Replace(parcel.record());
  const size_t cost = CostOf(parcel);
  const size_t messages = parcel.messages();
  if (closed_ && Below(kReopenPart, now)) closed_ = false;
  if (Mutated(Mutant::kConflatedValueLost) && pushed.conflated != 0) return pushed;
  if (closed_ || !Fits(messages, cost)) {
    switch (Mutated(Mutant::kPolicyIgnored) ? OverflowPolicy::kDropOldest : policy()) {
      case OverflowPolicy::kDisconnect:
        pushed.overflowed = !Mutated(Mutant::kDisconnectDrops);
        return pushed;
      case OverflowPolicy::kDropNewest:
        closed_ = true;
        LoseAtBack(parcel);
        pushed.dropped = messages;
        return pushed;
      default:
        while (!Fits(messages, cost)) pushed.dropped += Evict(&dropped_);
    }
  }
  Append(std::move(parcel), now);
  return pushed;
}

LiveLane::Pushed LiveLane::DropExpired(Instant now) {
  Pushed pushed;
  while (live_ != 0 && oldest_age(now) > bounds_.age_max) {
    if (policy() == OverflowPolicy::kDisconnect) {
      pushed.overflowed = true;
      break;
    }
    const Parcel lost = PopFront();
    dropped_.Add(lost.topic(), lost.messages());
    pushed.dropped += lost.messages();
  }
  dropped_total_ += pushed.dropped;
  if (pushed.dropped != 0) MergeFrontGaps();
  return pushed;
}

uint64_t LiveLane::ShedHalf() {
  if (live_ < kLostTogetherPart) TakeGroupsApart();
  const size_t half = bytes_ / 2;
  uint64_t lost = 0;
  while (live_ != 0 && bytes_ > half) lost += Evict(&shed_);
  Trim();
  return lost;
}

void LiveLane::Trim() {
  entries_.ShrinkIfSparse();
  if (latest_.empty()) latest_ = {};
}

uint64_t LiveLane::Evict(Gap* told) {
  LearnShares(kLearnedByEviction);
  const Parcel& victim = At(shares_->Heaviest().oldest).parcel;
  if (victim.is_group() && victim.messages() * kLostTogetherPart > messages_) TakeGroupsApart();
  const Parcel lost =
      Remove(Mutated(Mutant::kWrongVictim) ? front_number_ : shares_->Heaviest().oldest);
  told->Add(lost.topic(), lost.messages() + (Mutated(Mutant::kGapMiscounted) ? 1 : 0));
  dropped_total_ += lost.messages();
  MergeFrontGaps();
  return lost.messages();
}

void LiveLane::LoseAtBack(const Parcel& parcel) {
  GapAtBack(GapCause::kOverflow).Add(parcel.topic(), parcel.messages());
  dropped_total_ += parcel.messages();
}

Gap& LiveLane::GapAtBack(GapCause cause) {
  for (auto gap = gaps_.rbegin(); gap != gaps_.rend() && gap->before == end_number(); ++gap) {
    if (gap->gap.cause == cause) return gap->gap;
  }
  gaps_.push_back(PlacedGap{end_number(), Gap{cause}});
  return gaps_.back().gap;
}

void LiveLane::PushGap(const Gap& gap) {
  if (!gap.empty()) GapAtBack(gap.cause).Merge(gap);
}

void LiveLane::PushGapAtFront(const Gap& gap) {
  gaps_.insert(gaps_.begin(), PlacedGap{front_number_, gap});
}

uint64_t LiveLane::Replace(const Record& record) {
  const auto found = latest_.find(TopicKey{record.topic(), record.key()});
  if (found == latest_.end()) return 0;
  if (Mutated(Mutant::kConflatesNothing)) {
    latest_.erase(found);
    return 0;
  }
  Remove(found->second);
  return 1;
}

void LiveLane::Append(Parcel parcel, Instant now) {
  bytes_ += CostOf(parcel);
  ++live_;
  messages_ += parcel.messages();
  if (policy() == OverflowPolicy::kConflate) {
    latest_.emplace(TopicKey{parcel.topic(), parcel.record().key()}, end_number());
  }
  entries_.push_back(Entry{std::move(parcel), LaneTime(now)});
  if (Evicts() && (shares_ != nullptr || NearFull())) LearnShares(kLearnedByPush);
}

Parcel LiveLane::Remove(uint64_t number) {
  Parcel parcel = std::move(At(number).parcel);
  if (InShares(number)) Unchain(number, parcel);
  if (policy() == OverflowPolicy::kConflate) {
    latest_.erase(TopicKey{parcel.topic(), parcel.record().key()});
  }
  bytes_ -= CostOf(parcel);
  --live_;
  messages_ -= parcel.messages();
  while (!entries_.empty() && !entries_.front().parcel) {
    entries_.pop_front();
    ++front_number_;
  }
  shares_end_ = std::max(shares_end_, front_number_);
  if (live_ == 0) shares_.reset();
  if (HolesPrevail()) SweepHoles();
  return parcel;
}

bool LiveLane::HolesPrevail() const {
  if (entries_.size() < kSweepFrom || entries_.size() <= 2 * live_) return false;
  // Not all at once: lanes that got the same messages differ by their sessions.
  return entries_.size() > 2 * live_ + live_ * (owner_.id() % 16) / 16;
}

void LiveLane::MergeFrontGaps() {
  if (Mutated(Mutant::kGapsNotMerged)) return;
  auto kept = gaps_.begin();
  auto next = gaps_.begin();
  for (; next != gaps_.end() && next->before <= front_number_; ++next) {
    const auto same = std::find_if(gaps_.begin(), kept, [&](const PlacedGap& placed) {
      return placed.gap.cause == next->gap.cause;
    });
    if (next->gap.cause == GapCause::kOverflow) {
      dropped_.Merge(next->gap);
    } else if (next->gap.cause == GapCause::kMemory) {
      shed_.Merge(next->gap);
    } else if (same != kept) {
      same->gap.Merge(next->gap);
    } else {
      if (kept != next) *kept = std::move(*next);
      ++kept;
    }
  }
  gaps_.erase(kept, next);
}

Parcel LiveLane::PopFront() { return Remove(front_number_); }

void LiveLane::Chain(uint64_t number) {
  Entry& entry = At(number);
  TopicShares::Share& share = shares_->Of(entry.parcel.topic());
  entry.younger = entry.older = 0;
  if (share.records == 0) {
    share.oldest = number;
  } else {
    entry.older = static_cast<uint32_t>(number - share.newest);
    At(share.newest).younger = entry.older;
  }
  share.newest = number;
  shares_->Grow(share, CostOf(entry.parcel));
}

void LiveLane::Unchain(uint64_t number, const Parcel& parcel) {
  const Entry& entry = At(number);
  TopicShares::Share& share = shares_->Of(parcel.topic());
  if (entry.older == 0) {
    share.oldest = number + entry.younger;
  } else {
    At(number - entry.older).younger = entry.younger == 0 ? 0 : entry.older + entry.younger;
  }
  if (entry.younger == 0) {
    share.newest = number - entry.older;
  } else {
    At(number + entry.younger).older = entry.older == 0 ? 0 : entry.older + entry.younger;
  }
  shares_->Shrink(parcel.topic(), share, CostOf(parcel));
}

bool LiveLane::NearFull() const {
  return messages_ * 2 > bounds_.messages_max || bytes_ * 2 > bounds_.bytes_max;
}

void LiveLane::LearnShares(size_t parcels) {
  if (shares_ == nullptr) {
    shares_ = std::make_unique<TopicShares>();
    shares_end_ = front_number_;
  }
  for (; parcels > 0 && shares_end_ != end_number(); ++shares_end_) {
    if (!At(shares_end_).parcel) continue;
    Chain(shares_end_);
    --parcels;
  }
}

// Moves the parcels together. Numbers change, and with them everything that knows numbers.
void LiveLane::SweepHoles() {
  Rebuild([](Entry& entry, RingQueue<Entry>& kept) { kept.push_back(std::move(entry)); });
}

void LiveLane::TakeGroupsApart() {
  Rebuild([this](Entry& entry, RingQueue<Entry>& kept) {
    if (!entry.parcel.is_group()) return kept.push_back(std::move(entry));
    live_ += entry.parcel.messages() - 1;
    bytes_ -= CostOf(entry.parcel);
    for (const Ref<const Record>& record : entry.parcel.group().records()) {
      bytes_ += CostOf(record);
      kept.push_back(Entry{record, entry.queued_at});
    }
  });
}

template <class Move>
void LiveLane::Rebuild(Move move) {
  RingQueue<Entry> kept;
  auto gap = gaps_.begin();
  const uint64_t end = end_number();
  for (uint64_t number = front_number_; number != end; ++number) {
    for (; gap != gaps_.end() && gap->before <= number; ++gap) {
      gap->before = front_number_ + kept.size();
    }
    Entry& entry = At(number);
    if (!entry.parcel) continue;
    if (policy() == OverflowPolicy::kConflate) {
      latest_[TopicKey{entry.parcel.topic(), entry.parcel.record().key()}] =
          front_number_ + kept.size();
    }
    move(entry, kept);
  }
  for (; gap != gaps_.end(); ++gap) gap->before = front_number_ + kept.size();
  if (Mutated(Mutant::kGapMovesInSweep) && !gaps_.empty()) ++gaps_.front().before;
  entries_ = std::move(kept);
  if (shares_ == nullptr) return;
  shares_.reset();
  LearnShares(entries_.size());
}

void LiveLane::Rest(Instant now) {
  if (resting_) return;
  resting_ = true;
  resting_since_ = now;
}

void LiveLane::Wake(Instant now) {
  if (!resting_) return;
  resting_ = false;
  rested_ += now - resting_since_;
}

void LiveLane::Clear() {
  shares_.reset();
  latest_.clear();
  entries_ = {};
  live_ = messages_ = bytes_ = 0;
  dropped_ = Gap{GapCause::kOverflow};
  shed_ = Gap{GapCause::kMemory};
  gaps_.clear();
}

bool LiveLane::half_full(Instant now) const { return !Below(kWarnPart, now); }

bool LiveLane::TakeWarning(Instant now) {
  if (warned_) {
    warned_ = !Below(kCalmPart, now);
    return false;
  }
  return warned_ = half_full(now);
}

std::optional<Gap> LiveLane::TakeGap() {
  MergeFrontGaps();
  if (Mutated(Mutant::kGapLost)) dropped_ = Gap{GapCause::kOverflow};
  // Several may stand before the same record. Which goes first tells nothing: all are lost between
  // the same two messages.
  if (!dropped_.empty()) return std::exchange(dropped_, Gap{GapCause::kOverflow});
  if (!shed_.empty()) return std::exchange(shed_, Gap{GapCause::kMemory});
  if (gaps_.empty() || gaps_.front().before > front_number_) return std::nullopt;
  Gap gap = std::move(gaps_.front().gap);
  gaps_.erase(gaps_.begin());
  return gap;
}

void LiveLane::TakeParcels(size_t bytes_max, std::vector<Parcel>* out) {
  size_t bytes = 0;
  while (live_ != 0) {
    const uint64_t ahead = Mutated(Mutant::kGapBehindTheMessage) ? 1 : 0;
    if (!gaps_.empty() && gaps_.front().before + ahead <= front_number_) break;
    const size_t size = entries_.front().parcel.framed_bytes();
    if (bytes != 0 && bytes + size > bytes_max) break;
    bytes += size;
    out->push_back(PopFront());
  }
}

}  // namespace belfry::core
