// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/member_mirror.h"

#include <algorithm>
#include <utility>

#include "broker/api/messages.h"
#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/json.h"
#include "common/headers.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {
namespace {

// A member that has joined by another listener may have any data.
std::string UserInfoOf(std::string_view payload) {
  if (!IsUtf8(payload)) return "null";
  const StatusOr<json::JsonText> json = json::JsonText::Parse(payload);
  if (!json.ok()) return Quote(payload);
  const Fields fields(*json);
  if (!fields.Find("user_id")) return std::string(json->bytes());
  const std::optional<json::JsonText> info = fields.Find("user_info");
  return std::string(info ? info->bytes() : "null");
}

}  // namespace

MemberMirror::MemberMirror(core::Broker& broker, FilterView filter, Observer& observer)
    : observer_(observer), session_(broker.OpenInternal(*this, {})) {
  session_->SubscribeReplay(0, filter, core::OverflowPolicy::kDropOldest,
                            {.at = core::ReplayStart::At::kState, .values = true});
}

const MemberMirror::Members& MemberMirror::Of(std::string_view topic) const {
  static const auto* const none = new Members();
  const auto found = topics_.find(topic);
  return found == topics_.end() ? *none : found->second;
}

void MemberMirror::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  for (const core::SubscribeResult& result : results) {
    if (result.error != ErrorCode::kNone) return observer_.OnMirrorFailed(result.error);
    topics_due_ = result.topics_with_values;
    Moved();
  }
}

void MemberMirror::OnRecord(Ref<const core::Record> record) {
  wire::MessageView message;
  if (wire::MessageView::Parse(record->bytes(), &message)) Take(message, record->position());
}

void MemberMirror::SendChunk(uint32_t /*lane*/, const Ref<const core::RecordBatch>& chunk) {
  api::ForEachMessage(*chunk, [this](const auto& message, const auto& at) { Take(message, at); });
}

void MemberMirror::Take(const wire::MessageView& message, const core::Position& position) {
  // A live message, on a topic without the settings.
  if (position.epoch == 0) return;
  through_ = {position.epoch, position.offset + 1};
  const std::string user_id(message.key);
  if (const auto coming = missing_.find(message.topic); coming != missing_.end()) {
    coming->second.erase(user_id);
  }
  if (message.payload.empty()) {
    Remove(message.topic, user_id);
  } else if (IsUserId(user_id)) {
    Member member = {UserInfoOf(message.payload), ""};
    message.headers.ForEach([&member](const wire::HeaderView& header) {
      if (header.key == kHoldHeader) member.holders += header.value;
    });
    const auto [at, is_new] =
        topics_[std::string(message.topic)].insert_or_assign(user_id, std::move(member));
    if (is_new && complete_) observer_.OnMemberAdded(message.topic, user_id, at->second);
  }
  Moved();
}

void MemberMirror::SendAttached(uint32_t /*lane*/, const core::TopicAttached& attached) {
  const std::string& topic = attached.topic;
  if (topic.empty()) return;
  std::set<std::string> gone;
  if (!attached.passed && attached.head == 0) {
    // The log is gone, or a new one has no messages.
    gone = UsersOf(topic);
  } else if (!attached.passed && attached.verdict != core::Verdict::kResumed) {
    missing_[topic] = UsersOf(topic);
  }
  if (attached.values_sent) {
    auto coming = missing_.extract(topic);
    if (coming) gone.merge(coming.mapped());
    if (coming || attached.next.epoch != 0) topics_due_ -= std::min<uint64_t>(topics_due_, 1);
    through_ = attached.next;
  }
  for (const std::string& user_id : gone) Remove(topic, user_id);
  Moved();
}

void MemberMirror::Remove(std::string_view topic, const std::string& user_id) {
  const auto members = topics_.find(topic);
  if (members == topics_.end() || members->second.erase(user_id) == 0) return;
  if (members->second.empty()) topics_.erase(members);
  if (complete_) observer_.OnMemberRemoved(topic, user_id);
}

std::set<std::string> MemberMirror::UsersOf(std::string_view topic) const {
  std::set<std::string> users;
  for (const auto& [user_id, member] : Of(topic)) users.insert(users.end(), user_id);
  return users;
}

void MemberMirror::Moved() {
  complete_ = complete_ || (topics_due_ == 0 && missing_.empty());
  if (complete_) observer_.OnMirrorChanged();
}

}  // namespace belfry::frontend::pusher
