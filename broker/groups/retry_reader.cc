// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/retry_reader.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/groups/dead_letter.h"
#include "broker/groups/offset_ranges.h"

namespace belfry::groups {
namespace {

core::Offset FirstUnacknowledged(GroupStore& store) {
  return store.progress().ResumeOf(kRetryTopic).value_or(core::Position()).offset;
}

}  // namespace

void RetryReader::FollowEpoch(GroupStore& store, const core::ReplayTopic& log) {
  const core::Epoch old = store.group().retry_epoch();
  if (old == log.epoch()) return;
  const std::optional<core::Offset> end = log.EndOf(old);
  if (end) {
    store.progress().Continue(kRetryTopic, old, {log.epoch(), *end});
  } else {
    store.progress().Forget(kRetryTopic);
  }
  v1::StoredGroup& group = store.Change();
  group.set_retry_epoch(log.epoch());
  group.set_retry_end(std::min(group.retry_end(), end.value_or(0)));
  OffsetRanges settled = OffsetRanges::Decode(group.settled_letters());
  settled.Remove(end.value_or(0), std::numeric_limits<core::Offset>::max());
  settled.Encode(*group.mutable_settled_letters());
  auto& picked = *group.mutable_picked_letters();
  const auto is_gone = [&end](core::Offset offset) { return offset >= end.value_or(0); };
  picked.erase(std::remove_if(picked.begin(), picked.end(), is_gone), picked.end());
}

void RetryReader::SkipTo(GroupStore& store, core::Offset end) {
  if (end <= store.group().retry_end()) return;
  store.Change().set_retry_end(end);
  const core::Position last = {store.group().retry_epoch(), end - 1};
  store.progress().OnRead(kRetryTopic, last);
  store.progress().OnDone(kRetryTopic, last);
}

uint64_t RetryReader::Behind() const {
  OffsetRanges left;
  left.Add(next_, end());
  if (!left.ranges().empty()) left.Remove(OffsetRanges::Decode(store_.group().settled_letters()));
  return left.count();
}

bool RetryReader::IsNeeded(GroupStore& store) {
  return FirstUnacknowledged(store) < store.group().retry_end();
}

RetryReader::RetryReader(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
                         GroupStore& store, Dispatcher& dispatcher)
    : broker_(broker),
      owner_(owner),
      name_(name),
      store_(store),
      dispatcher_(dispatcher),
      next_(FirstUnacknowledged(store)) {}

void RetryReader::ReadOn() {
  if (begin_at_ == Instant::max()) return history_->ReadOn();
  if (!is_behind() || broker_.now() < begin_at_) return;
  begin_at_ = Instant::max();
  history_.emplace(
      broker_, static_cast<core::History::Reader&>(*this),
      core::History::Request{
          .topic = store_.group().settings().dead_letter(),
          .start = {.at = core::ReplayStart::At::kOffset, .value = next_, .skip_damaged = true},
          .to = end()});
  history_->Begin();
}

void RetryReader::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  FollowEpoch(store_, chunk->topic());
  core::Position at = {chunk->topic().epoch(), chunk->base()};
  LoseUntil(at.offset);
  const OffsetRanges settled = OffsetRanges::Decode(store_.group().settled_letters());
  core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view bytes) {
    if (at.offset >= end()) return false;
    Ref<core::Record> record =
        MessageOfDeadLetter(bytes, name_, store_.group().filter(), broker_.node().memory);
    if (record && !settled.Contains(at.offset)) {
      record->Place(at);
      dispatcher_.Add(std::move(record), broker_.now(), Dispatcher::Source::kDeadLetters);
    } else {
      store_.progress().OnRead(kRetryTopic, at);
      store_.progress().OnDone(kRetryTopic, at);
    }
    next_ = ++at.offset;
    return true;
  });
  owner_.OnReaderEvent();
}

void RetryReader::OnEnd(ErrorCode error) {
  if (error == ErrorCode::kBadPosition || error == ErrorCode::kNoReplay) return GiveUp();
  begin_at_ = broker_.now() + std::chrono::seconds(error == ErrorCode::kNone ? 0 : 1);
  // Retention has removed the rest.
  if (error == ErrorCode::kNone) LoseUntil(history_->first_head().offset);
  if (error == ErrorCode::kNone && history_->first_head().offset < end() &&
      history_->first_head().epoch != store_.group().retry_epoch()) {
    GiveUp();
  }
  owner_.OnReaderEvent();
}

void RetryReader::LoseUntil(core::Offset offset) {
  if (offset <= next_) return;
  const uint64_t before = Behind();
  next_ = std::max(next_, std::min(end(), offset));
  if (Behind() != before) dispatcher_.AddGap(core::Gap::OfUnknownCount(core::GapCause::kRetention));
}

void RetryReader::GiveUp() {
  LoseUntil(end());
  begin_at_ = {};
  next_ = 0;
  store_.progress().Forget(kRetryTopic);
  store_.Change().clear_retry_end();
  owner_.OnReaderEvent();
}

}  // namespace belfry::groups
