// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/picked_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/groups/dead_letter.h"

namespace belfry::groups {

uint64_t PickedReader::Behind() const {
  const auto is_unread = [this](core::Offset offset) { return !read_.contains(offset); };
  return static_cast<uint64_t>(std::ranges::count_if(store_.group().picked_letters(), is_unread));
}

bool PickedReader::IsPicked(core::Offset offset) const {
  return std::ranges::count(store_.group().picked_letters(), offset) != 0;
}

void PickedReader::Remove(core::Offset offset) {
  read_.erase(offset);
  auto& picked = *store_.Change().mutable_picked_letters();
  picked.erase(std::remove(picked.begin(), picked.end(), offset), picked.end());
  if (picked.empty()) store_.progress().Forget(kPickedTopic);
}

void PickedReader::Step() {
  for (const core::Offset offset : dispatcher_.TakeFinishedLetters()) Remove(offset);
  if (reading_ || broker_.now() < begin_at_) return;
  if (!dispatcher_.in_use() || !dispatcher_.wants_messages()) return;
  const auto& picked = store_.group().picked_letters();
  const auto next = std::ranges::find_if(picked, [this](auto at) { return !read_.contains(at); });
  if (next == picked.end()) return;
  reading_ = *next;
  is_delivered_ = false;
  history_.emplace(
      broker_, static_cast<core::History::Reader&>(*this),
      core::History::Request{
          .topic = store_.group().settings().dead_letter(),
          .start = {.at = core::ReplayStart::At::kOffset, .value = *next, .skip_damaged = true},
          .to = *next + 1});
  history_->Begin();
}

void PickedReader::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  const core::ReplayTopic& log = chunk->topic();
  const core::Epoch epoch = store_.group().retry_epoch();
  if (!reading_ || !IsPicked(*reading_)) return;
  if (log.epoch() != epoch && *reading_ >= log.EndOf(epoch).value_or(0)) return;
  core::Offset at = chunk->base();
  core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view bytes) {
    if (at++ != reading_) return true;
    Ref<core::Record> record =
        MessageOfDeadLetter(bytes, name_, store_.group().filter(), broker_.node().memory);
    if (!record) return false;
    record->Place({log.epoch(), *reading_});
    dispatcher_.Add(std::move(record), broker_.now(), Dispatcher::Source::kPickedLetters);
    read_.insert(*reading_);
    is_delivered_ = true;
    return false;
  });
}

void PickedReader::OnEnd(ErrorCode error) {
  const bool is_final = error == ErrorCode::kNone || error == ErrorCode::kBadPosition ||
                        error == ErrorCode::kNoReplay;
  if (is_final && reading_ && IsPicked(*reading_) && !is_delivered_) {
    Remove(*reading_);
    dispatcher_.AddGap(core::Gap::OfUnknownCount(core::GapCause::kRetention));
  }
  if (!is_final) begin_at_ = broker_.now() + std::chrono::seconds(1);
  reading_.reset();
  owner_.OnReaderEvent();
}

}  // namespace belfry::groups
