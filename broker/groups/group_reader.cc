// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/core/session/outgoing_moves.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

core::ReplayStart StartOf(const v1::StoredGroup& group, const Progress& progress) {
  using At = core::ReplayStart::At;
  core::ReplayStart start{
      .topics = progress.Resume(), .skip_damaged = group.start().skip_damaged(), .continues = true};
  start.checkpoints = true;
  for (const auto& commit : group.checkpoint()) {
    start.reported.push_back({commit.store(), commit.sequence()});
  }
  if (group.start().has_time_unix_us()) {
    start.at = At::kTime;
    start.value = static_cast<uint64_t>(std::max<int64_t>(group.start().time_unix_us(), 0));
  } else if (group.as_of().empty()) {
    start.at = group.start().now() ? At::kNow : At::kEarliest;
  } else {
    start.at = At::kResume;
    start.others_from_earliest = !group.start().now();
    if (group.start().now()) start.others_since = static_cast<uint64_t>(group.as_of_unix_us());
    for (const auto& commit : group.as_of()) {
      start.others_after.push_back({commit.store(), commit.sequence()});
    }
  }
  return start;
}

}  // namespace

GroupReader::GroupReader(core::Broker& broker, Owner& owner, const std::string& name,
                         GroupStore& store, Dispatcher& dispatcher)
    : broker_(broker),
      owner_(owner),
      store_(store),
      dispatcher_(dispatcher),
      session_(broker.OpenInternal(*this, {.client_id = ClientIdOf(name)})) {
  session_->set_read_ahead(ReadAhead());
  session_->SubscribeReplay(0, {FilterKind::kWildcard, store.group().filter()},
                            core::OverflowPolicy::kDropOldest,
                            StartOf(store.group(), store.progress()));
}

bool GroupReader::MoveTo(const std::string& node_id) {
  // The transfer of the shard waits no longer.
  constexpr Duration kPatience = std::chrono::milliseconds(500);
  const FilterView filter{FilterKind::kWildcard, store_.group().filter()};
  if (is_moving() || state_ != State::kReading || broker_.node().replay->OnlyReplay(filter)) {
    return false;
  }
  move_ = Move::kUnderWay;
  session_->set_read_ahead(ReadAhead());
  broker_.outgoing_moves().Add(*session_, {.latest = broker_.now() + kPatience, .target = node_id});
  broker_.outgoing_moves().Begin();
  return true;
}

void GroupReader::SendGoAway(ErrorCode /*reason*/, uint32_t /*after_ms*/) {
  move_ = Move::kSentAway;
  owner_.OnReaderEvent();
}

core::ReadAhead GroupReader::ReadAhead() const {
  if (is_moving()) return core::ReadAhead::kNothing;
  if (dispatcher_.in_use()) return core::ReadAhead::kFully;
  return dispatcher_.messages() == 0 ? core::ReadAhead::kLittle : core::ReadAhead::kNothing;
}

void GroupReader::ReadOn() {
  session_->set_read_ahead(ReadAhead());
  if (dispatcher_.in_use()) session_->Touch();
}

void GroupReader::SkipDamaged() {
  if (state_ == State::kReading) trouble_ = ErrorCode::kNone;
  session_->SkipDamaged(0);
}

ErrorCode GroupReader::trouble() const {
  // No event says that a node is available again, so such notices are not reported here. `belfry
  // status` shows unavailable nodes.
  const bool has_passed = state_ == State::kReading && trouble_ != ErrorCode::kStoreDamaged;
  return has_passed ? ErrorCode::kNone : trouble_;
}

uint64_t GroupReader::Behind(size_t topics_max) const {
  uint64_t behind = session_->queued_messages();
  session_->ForEachBehind(topics_max, [&](const auto& topic, uint64_t messages) {
    if (!IsOwn(topic->name())) behind += messages;
  });
  return behind;
}

bool GroupReader::IsOwn(std::string_view topic) const {
  if (IsOwnTopic(topic) && !IsOwnTopic(store_.group().filter())) return true;
  return topic.starts_with(kGroupStatePrefix) || topic == store_.group().settings().dead_letter();
}

void GroupReader::OnRecord(Ref<const core::Record> record) {
  if (IsOwn(record->topic())) return;
  dispatcher_.Add(std::move(record), broker_.now());
  owner_.OnReaderEvent();
}

void GroupReader::SendChunk(uint32_t /*lane*/, const Ref<const core::RecordBatch>& chunk) {
  if (IsOwn(chunk->topic().name())) return;
  // Copy each record, so that a message that keeps failing does not pin its whole chunk in memory.
  core::Position at = {chunk->topic().epoch(), chunk->base()};
  core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view bytes) {
    if (Ref<core::Record> record = core::Record::Copy(bytes, {.budget = &broker_.node().memory})) {
      record->Place(at);
      dispatcher_.Add(std::move(record), broker_.now());
    }
    ++at.offset;
    return true;
  });
  if (ReadAhead() == core::ReadAhead::kNothing) session_->set_read_ahead(ReadAhead());
  owner_.OnReaderEvent();
}

void GroupReader::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  const core::SubscribeResult& result = results.back();
  state_ = result.error == ErrorCode::kNone ? State::kReading : State::kRefused;
  trouble_ = result.error;
  as_of_ = result.as_of;
  owner_.OnReaderEvent();
}

void GroupReader::SendAttached(uint32_t lane, const core::TopicAttached& attached) {
  if (attached.checkpoint != nullptr) {
    store_.OnCheckpoint(*attached.checkpoint);
    return owner_.OnReaderEvent();
  }
  // The lane moves from a forgotten log to its successor without a gap, because it does not know
  // that messages of the old log are unacknowledged. Report that gap here.
  if (const auto undone =
          store_.progress().FirstUnacknowledgedOfOtherEpoch(attached.topic, attached.next.epoch)) {
    SendGap(lane, core::Gap::OfReset(attached.topic, undone->epoch, undone->offset));
  }
}

void GroupReader::SendGap(uint32_t /*lane*/, const core::Gap& gap) {
  if (gap.topics.size() == 1 && IsOwn(gap.topics.front().topic)) return;
  dispatcher_.AddGap(gap);
  owner_.OnReaderEvent();
}

void GroupReader::SendNotice(ErrorCode code, uint32_t /*lane*/) {
  if (code == ErrorCode::kLaneHalfFull || trouble_ == ErrorCode::kStoreDamaged) return;
  trouble_ = code;
  owner_.OnReaderEvent();
}

}  // namespace belfry::groups
