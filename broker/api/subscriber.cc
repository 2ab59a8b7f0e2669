// SPDX-License-Identifier: Apache-2.0
#include "broker/api/subscriber.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "broker/api/messages.h"
#include "common/topic/client_topics.h"

namespace belfry::api {

bool CanResume(Caller& caller, FilterView filter) {
  const core::ReplayCatalog* const replay = caller.broker().node().replay;
  if (replay == nullptr || replay->version() == 0) return false;
  if (filter.kind == FilterKind::kLiteral) {
    return replay->OnlyReplay(filter) && caller.guard().Shows(Right::kRead, filter);
  }
  return rights::Guard(caller.broad_login()).Shows(Right::kRead, filter);
}

std::string_view NameOf(core::GapCause cause) {
  switch (cause) {
    case core::GapCause::kOverflow:
      return "overflow";
    case core::GapCause::kReconnect:
      return "reconnect";
    case core::GapCause::kPeerLink:
      return "peer-link";
    case core::GapCause::kRetention:
      return "retention";
    case core::GapCause::kMemory:
      return "memory";
    case core::GapCause::kTopicReset:
      return "topic-reset";
    case core::GapCause::kDamaged:
      return "damaged";
  }
  // A newer node has reported the gap.
  return "unknown";
}

ErrorCode Subscriber::Open(std::string client_id, Duration heartbeat, std::string library) {
  is_broad_ = caller_.broad_login() != caller_.login();
  ErrorCode refused = ErrorCode::kNone;
  session_ = caller_.OpenStream(*this,
                                {.client_id = std::move(client_id),
                                 .login = caller_.broad_login(),
                                 .library = std::move(library),
                                 .heartbeat = heartbeat,
                                 .narrow_login = is_broad_ ? caller_.login() : nullptr},
                                &refused);
  return refused;
}

bool Subscriber::Shows(std::string_view topic, bool stored) {
  const FilterView one = {FilterKind::kLiteral, topic};
  return !is_broad_ || (caller_.guard().Shows(Right::kSubscribe, one) &&
                        (!stored || caller_.guard().Shows(Right::kRead, one)));
}

void Subscriber::Subscribe(uint32_t id, FilterView filter, core::OverflowPolicy overflow,
                           const std::optional<core::ReplayStart>& start,
                           const core::KeySelection& keys) {
  if (filter.kind == FilterKind::kLiteral && !ClientTopic::Parse(filter.text) &&
      !Shows(filter.text, start.has_value())) {
    session_->Refuse(id, ErrorCode::kPermissionDenied, filter);
  } else if (start) {
    session_->SubscribeReplay(id, filter, overflow, *start, keys);
  } else {
    session_->Subscribe(id, filter, overflow);
  }
}

void Subscriber::GoOn() {
  if (!ended_) session_->Touch();
}

void Subscriber::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  for (const core::SubscribeResult& result : results) {
    if (!ended_ && result.verdict != core::Verdict::kRemoved) OnSubscribed(result);
  }
}

void Subscriber::Deliver(uint32_t lane, const wire::MessageView& message,
                         const core::Position& position) {
  if (Shows(message.topic, lane >= core::kLiveLanes)) OnMessage(lane, message, position);
}

void Subscriber::SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) {
  core::ForEachRecord(parcels, [&](const core::Record& record) {
    if (is_broad_ && !Shows(record.topic(), lane >= core::kLiveLanes)) return;
    wire::MessageView message;
    if (!OnRecord(lane, record) && wire::MessageView::Parse(record.bytes(), &message)) {
      OnMessage(lane, message, record.position());
    }
  });
  OnDelivered();
}

void Subscriber::SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) {
  ForEachMessage(*chunk, [&](const auto& message, const auto& at) { Deliver(lane, message, at); });
  OnDelivered();
}

void Subscriber::SendAttached(uint32_t lane, const core::TopicAttached& attached) {
  if (attached.checkpoint != nullptr) {
    const auto shown = std::make_shared<core::Checkpoint>(*attached.checkpoint);
    std::erase_if(shown->forgotten,
                  [this](const std::string& topic) { return !Shows(topic, /*stored=*/true); });
    return OnAttached(lane, {.checkpoint = shown});
  }
  if (attached.caught_up || Shows(attached.topic, /*stored=*/true)) OnAttached(lane, attached);
}

void Subscriber::SendGap(uint32_t lane, const core::Gap& gap) {
  core::Gap shown = gap;
  std::erase_if(shown.topics, [&](const core::TopicGap& lost) {
    const bool is_hidden = !Shows(lost.topic, lane >= core::kLiveLanes);
    if (is_hidden) shown.count -= std::min(shown.count, lost.count);
    return is_hidden;
  });
  if (gap.topics.empty() || !shown.topics.empty()) OnGap(lane, shown);
}

void Subscriber::Close(ErrorCode reason) {
  if (!ended_ && session_ != nullptr) caller_.Cut(session_->client_id(), reason);
  End(reason);
}

bool Subscriber::OthersMayReach(FilterView filter) const {
  const core::ReplayCatalog* const logs = caller_.broker().node().replay;
  return logs != nullptr && logs->OthersMayReach(filter);
}

bool Subscriber::NeedsOtherNode() const {
  return std::ranges::any_of(session_->subscriptions_by_id(),
                             [this](const auto& one) { return OthersMayReach(one->filter()); });
}

bool Subscriber::LeavesPartition() {
  // All strikes together take longer than a change of leader.
  constexpr Duration kLookEvery = std::chrono::seconds(3);
  const Instant now = caller_.broker().now();
  if (ended_ || now - looked_at_ < kLookEvery) return false;
  if (now - std::exchange(looked_at_, now) > 2 * kLookEvery) strikes_ = 0;
  strikes_ = NeedsOtherNode() ? strikes_ + 1 : 0;
  return is_cut_off();
}

void Subscriber::End(ErrorCode reason) {
  if (std::exchange(ended_, true)) return;
  if (session_ != nullptr) {
    session_->NoteLeaving(reason);
    session_->Retire();
  }
  caller_.LeavePlace();
  OnClosed(reason);
}

}  // namespace belfry::api
