// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/progress.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"

namespace belfry::groups {

using core::Mutant;
using core::Mutated;

namespace {

// Offsets per page. Part of the stored format.
constexpr core::Offset kPageOffsets = 256;
// A position that encodes to more numbers than this starts to use pages.
constexpr int kUnpagedNumbersMax = 300;
constexpr int kNumbersPerAttempt = 4;

bool IsOfDeadLetters(std::string_view topic) {
  return topic == kRetryTopic || topic == kPickedTopic;
}

}  // namespace

// ---- stored format

bool Progress::Decode(const v1::StoredPosition& stored, core::Offset from, Topic& topic) {
  // Far more than a dispatcher ever has.
  constexpr uint64_t kUndoneMax = 1 << 20;
  if (stored.undone_size() % 3 != 0 || stored.backoffs_size() % 2 != 0) return false;
  core::Offset next = 0;
  for (int i = 0; i < stored.undone_size(); i += 3) {
    const uint64_t distance = stored.undone(i);
    const uint64_t length = stored.undone(i + 1);
    if (distance > stored.end() - next || length > stored.end() - next - distance) return false;
    const core::Offset end = next + distance + length;
    next = std::clamp(from, next + distance, end);
    if (end - next > kUndoneMax - topic.undone.size()) return false;
    for (; next < end; ++next) topic.undone[next] = {static_cast<uint32_t>(stored.undone(i + 2))};
  }
  for (int i = 0; i < stored.backoffs_size(); i += 2) {
    const auto undone = topic.undone.find(stored.backoffs(i));
    if (undone == topic.undone.end()) continue;
    undone->second.due_unix_ms = static_cast<int64_t>(stored.backoffs(i + 1));
  }
  DecodeAttempts(stored, topic);
  return true;
}

void Progress::DecodeAttempts(const v1::StoredPosition& stored, Topic& topic) {
  for (const v1::StoredPosition::Holder& holder : stored.holders()) {
    for (const v1::StoredPosition::Attempt& attempt : holder.attempts()) {
      if (attempt.receipt() == 0 || !topic.undone.contains(attempt.offset())) continue;
      topic.attempts[attempt.offset()] = {
          .receipt = attempt.receipt(),
          .mailbox = holder.mailbox(),
          .pulled = holder.pulled(),
          .sends_inventory = holder.sends_inventory(),
          .prefetched = attempt.prefetched(),
          .sent_unix_ms = attempt.sent_unix_ms(),
          .extended_until_unix_ms = attempt.extended_until_unix_ms()};
    }
  }
}

void Progress::EncodeAttempts(const Topic& topic, core::Offset from, core::Offset to,
                              v1::StoredPosition& stored) {
  std::map<std::string_view, v1::StoredPosition::Holder*> holders;
  for (auto at = topic.attempts.lower_bound(from); at != topic.attempts.end() && at->first < to;
       ++at) {
    const Attempt& attempt = at->second;
    v1::StoredPosition::Holder*& holder = holders[attempt.mailbox];
    if (holder == nullptr) {
      holder = stored.add_holders();
      holder->set_mailbox(attempt.mailbox);
      holder->set_pulled(attempt.pulled);
      holder->set_sends_inventory(attempt.sends_inventory);
    }
    v1::StoredPosition::Attempt& out = *holder->add_attempts();
    out.set_offset(at->first);
    out.set_receipt(attempt.receipt);
    out.set_sent_unix_ms(attempt.sent_unix_ms);
    out.set_extended_until_unix_ms(attempt.extended_until_unix_ms);
    out.set_prefetched(attempt.prefetched);
  }
}

bool Progress::Load(const std::string& topic, const v1::StoredPosition& stored) {
  Topic loaded{.epoch = stored.epoch(), .end = stored.end(), .paged_until = stored.paged_until()};
  if (loaded.epoch == 0 || loaded.paged_until > loaded.end) return false;
  if (!Decode(stored, loaded.paged_until, loaded)) return false;
  loaded.is_stored = true;
  topics_[topic] = std::move(loaded);
  return true;
}

bool Progress::LoadPage(std::string_view topic, uint64_t page, const v1::StoredPosition& stored) {
  const auto found = topics_.find(topic);
  return found != topics_.end() && found->second.epoch == stored.epoch() &&
         page < found->second.paged_until / kPageOffsets &&
         stored.end() == (page + 1) * kPageOffsets &&
         Decode(stored, page * kPageOffsets, found->second);
}

v1::StoredPosition Progress::Encode(const Topic& topic, core::Offset first, core::Offset from,
                                    core::Offset to) {
  v1::StoredPosition stored;
  stored.set_epoch(topic.epoch);
  stored.set_end(to);
  if (Mutated(Mutant::kUndoneNotStored)) return stored;
  core::Offset next = 0;
  const auto add = [&](core::Offset offset, uint64_t length, uint64_t tries) {
    const int size = stored.undone_size();
    if (size != 0 && offset == next && stored.undone(size - 1) == tries) {
      stored.set_undone(size - 2, stored.undone(size - 2) + length);
    } else {
      for (const uint64_t number : {offset - next, length, tries}) stored.add_undone(number);
    }
    next = offset + length;
  };
  if (first < from) add(first, from - first, 0);
  for (auto at = topic.undone.lower_bound(from); at != topic.undone.end() && at->first < to; ++at) {
    add(at->first, 1, at->second.failed_attempts);
    if (at->second.due_unix_ms == 0) continue;
    stored.add_backoffs(at->first);
    stored.add_backoffs(static_cast<uint64_t>(at->second.due_unix_ms));
  }
  EncodeAttempts(topic, from, to, stored);
  return stored;
}

v1::StoredPosition Progress::Store(Topic& topic, std::set<uint64_t>& pages) {
  topic.is_stored = true;
  const core::Offset first = topic.undone.empty() ? topic.end : topic.undone.begin()->first;
  if (first >= topic.paged_until) topic.paged_until = 0;
  v1::StoredPosition stored = Encode(topic, first, topic.paged_until, topic.end);
  const core::Offset last_page = topic.end - topic.end % kPageOffsets;
  int numbers = stored.undone_size() + stored.backoffs_size();
  for (const auto& holder : stored.holders())
    numbers += kNumbersPerAttempt * holder.attempts_size();
  if (numbers > kUnpagedNumbersMax) {
    for (auto at = topic.undone.lower_bound(topic.paged_until);
         at != topic.undone.end() && at->first < last_page; ++at) {
      pages.insert(at->first / kPageOffsets);
    }
    topic.paged_until = last_page;
    stored = Encode(topic, first, last_page, topic.end);
  }
  stored.set_paged_until(topic.paged_until);
  return stored;
}

std::vector<core::ReplayStart::TopicNext> Progress::Resume() const {
  std::vector<core::ReplayStart::TopicNext> resume;
  for (const auto& [name, topic] : topics_) {
    if (!IsOfDeadLetters(name)) resume.push_back({name, *ResumeOf(name)});
  }
  return resume;
}

std::optional<core::Position> Progress::ResumeOf(std::string_view name) const {
  const auto found = topics_.find(name);
  if (found == topics_.end()) return std::nullopt;
  const Topic& topic = found->second;
  return core::Position{topic.epoch,
                        topic.undone.empty() ? topic.end : topic.undone.begin()->first};
}

std::optional<core::Position> Progress::FirstUnacknowledgedOfOtherEpoch(std::string_view topic,
                                                                        core::Epoch epoch) const {
  const auto found = topics_.find(topic);
  const bool has_some =
      found != topics_.end() && found->second.epoch != epoch && !found->second.undone.empty();
  return has_some ? ResumeOf(topic) : std::nullopt;
}

// ---- messages

Progress::Topic* Progress::Find(std::string_view topic, const core::Position& position) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return nullptr;
  const core::Position& former = found->second.former;
  const bool is_former = position.epoch == former.epoch && position.offset < former.offset;
  return position.epoch == found->second.epoch || is_former ? &found->second : nullptr;
}

Progress::Topic& Progress::FindOrBegin(std::string_view topic, const core::Position& first) {
  if (Topic* const known = Find(topic, first)) return *known;
  Forget(topic);
  return topics_[std::string(topic)] = {.epoch = first.epoch, .end = first.offset};
}

std::optional<uint32_t> Progress::OnRead(std::string_view topic, const core::Position& position) {
  Topic& known = FindOrBegin(topic, position);
  if (!dropped_.empty()) dropped_.erase(topic);
  if (position.offset >= known.end) {
    known.end = position.offset + 1;
    known.undone.emplace_hint(known.undone.end(), position.offset, UnacknowledgedMessage());
    return 0;
  }
  const auto undone = known.undone.find(position.offset);
  if (undone != known.undone.end()) return undone->second.failed_attempts;
  return Mutated(Mutant::kDoneReadAgain) ? std::optional(0U) : std::nullopt;
}

void Progress::Reopen(std::string_view topic, const core::Position& position) {
  Topic& known = FindOrBegin(topic, position);
  known.end = std::max(known.end, position.offset + 1);
  known.undone.try_emplace(position.offset);
}

void Progress::OnDone(std::string_view topic, const core::Position& position) {
  Topic* const known = Find(topic, position);
  if (known == nullptr || known->undone.erase(position.offset) == 0) return;
  if (!known->attempts.empty()) known->attempts.erase(position.offset);
  MarkOffset(topic, *known, position.offset);
}

void Progress::OnFailed(std::string_view topic, const core::Position& position, uint32_t tries,
                        int64_t due_unix_ms) {
  Topic* const known = Find(topic, position);
  if (known == nullptr || !known->undone.contains(position.offset)) return;
  known->undone[position.offset] = {tries, due_unix_ms};
  known->attempts.erase(position.offset);
  MarkOffset(topic, *known, position.offset);
}

int64_t Progress::DueOf(std::string_view topic, const core::Position& position) {
  const Topic* const known = Find(topic, position);
  if (known == nullptr) return 0;
  const auto undone = known->undone.find(position.offset);
  return undone == known->undone.end() ? 0 : undone->second.due_unix_ms;
}

void Progress::SetAttempt(std::string_view topic, const core::Position& position, Attempt attempt) {
  Topic* const known = Find(topic, position);
  if (known == nullptr || !known->undone.contains(position.offset)) return;
  known->attempts[position.offset] = std::move(attempt);
  MarkOffset(topic, *known, position.offset);
}

void Progress::ClearAttempt(std::string_view topic, const core::Position& position) {
  Topic* const known = Find(topic, position);
  if (known == nullptr || known->attempts.erase(position.offset) == 0) return;
  MarkOffset(topic, *known, position.offset);
}

const Progress::Attempt* Progress::AttemptOf(std::string_view topic,
                                             const core::Position& position) {
  const Topic* const known = Find(topic, position);
  if (known == nullptr) return nullptr;
  const auto attempt = known->attempts.find(position.offset);
  return attempt == known->attempts.end() ? nullptr : &attempt->second;
}

void Progress::ForEachAttempt(const AttemptVisitor& visit) const {
  for (const auto& [name, topic] : topics_) {
    for (const auto& [offset, attempt] : topic.attempts)
      visit(name, {topic.epoch, offset}, attempt);
  }
}

core::Gap Progress::OnGap(core::Gap gap) {
  for (core::TopicGap& lost : gap.topics) {
    if (lost.epoch == 0) continue;
    if (gap.cause == core::GapCause::kTopicReset) {
      const std::optional<core::Position> at = ResumeOf(lost.topic);
      if (lost.continued.epoch != 0) {
        Continue(lost.topic, lost.epoch, lost.continued);
      } else if (at && at->epoch == lost.epoch) {
        Forget(lost.topic);
      }
      continue;
    }
    Topic& known = FindOrBegin(lost.topic, {lost.epoch, lost.from});
    MarkPages(lost.topic, known, lost.from, lost.to);
    const auto first = known.undone.lower_bound(lost.from);
    const auto last = known.undone.lower_bound(lost.to);
    const uint64_t unread = lost.to - std::clamp(known.end, lost.from, lost.to);
    const uint64_t count = static_cast<uint64_t>(std::distance(first, last)) + unread;
    known.undone.erase(first, last);
    known.attempts.erase(known.attempts.lower_bound(lost.from),
                         known.attempts.lower_bound(lost.to));
    known.end = std::max(known.end, lost.to);
    if (!gap.count_known) continue;
    gap.count -= lost.count - count;
    lost.count = count;
  }
  return gap;
}

void Progress::Continue(std::string_view name, core::Epoch old, const core::Position& next) {
  const auto found = topics_.find(name);
  if (found == topics_.end() || found->second.epoch != old) return;
  Topic& topic = found->second;
  MarkPages(name, topic, 0, topic.end);
  topic.undone.erase(topic.undone.lower_bound(next.offset), topic.undone.end());
  topic.attempts.erase(topic.attempts.lower_bound(next.offset), topic.attempts.end());
  topic.epoch = next.epoch;
  topic.former = {old, next.offset};
  topic.end = std::min(topic.end, next.offset);
  topic.paged_until = std::min(topic.paged_until, topic.end - topic.end % kPageOffsets);
}

void Progress::Drop(std::string_view topic, uint64_t checkpoint) {
  if (topics_.contains(topic)) dropped_.insert_or_assign(std::string(topic), checkpoint);
}

void Progress::ForgetDropped(uint64_t checkpoint) {
  for (auto at = dropped_.begin(); at != dropped_.end();) {
    const auto one = at++;
    const auto topic = topics_.find(one->first);
    if (one->second > checkpoint || (topic != topics_.end() && !topic->second.undone.empty()))
      continue;
    Forget(one->first);
    dropped_.erase(one);
  }
  if (dropped_.empty()) dropped_ = {};
}

void Progress::Forget(std::string_view topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  MarkPages(topic, found->second, 0, found->second.end);
  topics_.erase(found);
}

void Progress::ForgetAll() {
  dropped_ = {};
  for (const auto& [name, topic] : topics_) MarkPages(name, topic, 0, topic.end);
  for (auto at = topics_.begin(); at != topics_.end();) {
    const auto one = at++;
    if (!IsOfDeadLetters(one->first)) topics_.erase(one);
  }
}

bool Progress::KeepGap(const core::Gap& gap) {
  gaps_changed_ = true;
  has_new_loss_ = true;
  const auto same = std::ranges::find(unsent_gaps_, gap.cause, &core::Gap::cause);
  if (same != unsent_gaps_.end()) {
    same->Merge(gap);
    return false;
  }
  unsent_gaps_.push_back(gap);
  return true;
}

std::vector<core::Gap> Progress::gaps() const {
  std::vector<core::Gap> all = sent_gaps_;
  all.insert(all.end(), unsent_gaps_.begin(), unsent_gaps_.end());
  return all;
}

const std::vector<core::Gap>& Progress::GapsToSend() {
  if (sent_gaps_.empty()) sent_gaps_.swap(unsent_gaps_);
  return sent_gaps_;
}

void Progress::OnGapsDone() {
  sent_gaps_.clear();
  gap_attempts_ = 0;
  gaps_changed_ = true;
}

// ---- pending changes

void Progress::MarkChanged(std::string_view topic, std::optional<uint64_t> page) {
  auto found = changed_.find(topic);
  if (found == changed_.end()) {
    found = changed_.try_emplace(std::string(topic)).first;
    change_order_.emplace_back(topic);
  }
  if (page) found->second.insert(*page);
}

void Progress::MarkUnstored() {
  for (const auto& [name, topic] : topics_) {
    if (!topic.is_stored && !topic.undone.empty()) MarkChanged(name);
  }
}

void Progress::MarkOffset(std::string_view name, const Topic& topic, core::Offset offset) {
  offset < topic.paged_until ? MarkChanged(name, offset / kPageOffsets) : MarkChanged(name);
}

void Progress::MarkPages(std::string_view name, const Topic& topic, core::Offset from,
                         core::Offset to) {
  MarkChanged(name);
  to = std::min(to, topic.paged_until);
  for (auto at = topic.undone.lower_bound(from); at != topic.undone.end() && at->first < to; ++at) {
    MarkChanged(name, at->first / kPageOffsets);
  }
}

std::vector<Progress::Change> Progress::TakeChanges(size_t most) {
  std::vector<Change> changes(std::min(most, change_order_.size()));
  for (size_t i = 0; i < changes.size(); ++i) {
    Change& change = changes[i];
    change.topic = std::move(change_order_[i]);
    std::set<uint64_t> pages = std::move(changed_.extract(change.topic).mapped());
    const auto found = topics_.find(change.topic);
    if (found != topics_.end()) change.position = Store(found->second, pages);
    for (const uint64_t page : pages) {
      std::optional<v1::StoredPosition>& stored = change.pages[page];
      const core::Offset from = page * kPageOffsets;
      if (found == topics_.end() || from >= found->second.paged_until) continue;
      stored = Encode(found->second, from, from, from + kPageOffsets);
      if (stored->undone().empty()) stored.reset();
    }
  }
  change_order_.erase(change_order_.begin(),
                      change_order_.begin() + static_cast<ptrdiff_t>(changes.size()));
  return changes;
}

}  // namespace belfry::groups
