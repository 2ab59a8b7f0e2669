// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhook_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/event.h"
#include "broker/frontend/pusher/json.h"
#include "broker/frontend/pusher/occupancy.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {
namespace {

// For each of the two walks.
constexpr size_t kChecksPerTick = 20'000;

// Subscription IDs.
constexpr uint32_t kClientEventsId = 1;
constexpr uint32_t kCacheMissesId = 2;
constexpr uint32_t kHintsId = 3;

// Empty: the topic has the members of no channel.
std::string_view ChannelOfMembers(std::string_view topic) {
  const std::optional<TopicParts> parts = PartsOf(topic);
  return parts && ChannelType::Of(parts->rest) ? parts->rest : std::string_view();
}

bool PostsOccupancy(const App& app) {
  return app.Posts("channel_occupied") || app.Posts("channel_vacated");
}

bool PostsMembers(const App& app) {
  return app.Posts("member_added") || app.Posts("member_removed");
}

}  // namespace

WebhookSource::WebhookSource(core::Broker& broker, std::shared_ptr<const App> app,
                             Observer& observer)
    : broker_(broker),
      app_(std::move(app)),
      observer_(observer),
      session_(broker.OpenInternal(*this, {})) {
  Subscribe(kCacheMissesId, FilterKind::kLiteral, Area::kControl, kCacheMissTopic);
  SetApp(app_);
}

void WebhookSource::SetApp(std::shared_ptr<const App> app) {
  app_ = std::move(app);
  FollowClientEvents(app_->Posts("client_event"));
  if (PostsMembers(*app_) != members_.has_value()) FollowMembers();
  FollowOccupancy(PostsOccupancy(*app_));
}

void WebhookSource::Subscribe(uint32_t id, FilterKind kind, Area area, std::string_view rest) {
  session_->Subscribe(id, {kind, TopicOf(app_->id, area, rest)}, core::OverflowPolicy::kDropOldest);
}

void WebhookSource::FollowClientEvents(bool follows) {
  if (std::exchange(follows_client_events_, follows) == follows) return;
  if (!follows) return session_->Unsubscribe(kClientEventsId);
  Subscribe(kClientEventsId, FilterKind::kWildcard, Area::kClient, ">");
}

void WebhookSource::FollowOccupancy(bool follows) {
  if (std::exchange(follows_occupancy_, follows) == follows) return;
  occupied_.clear();
  if (!follows) return session_->Unsubscribe(kHintsId);
  Subscribe(kHintsId, FilterKind::kLiteral, Area::kControl, kOccupiedTopic);
  for (size_t part = 0; part < core::InterestTable::kParts; ++part) {
    for (std::string& channel : OccupiedChannels(broker_.node().interest, part, *app_)) {
      occupied_.try_emplace(std::move(channel));
    }
  }
}

void WebhookSource::FollowMembers() {
  knew_members_ = has_failed_ = false;
  members_.reset();
  if (!PostsMembers(*app_)) return;
  for (auto& [channel, occupancy] : occupied_) occupancy.has_hint = false;
  const std::string filter = TopicOf(app_->id, Area::kMembers, ">");
  members_.emplace(broker_, FilterView{FilterKind::kWildcard, filter},
                   static_cast<MemberMirror::Observer&>(*this));
}

bool WebhookSource::Tick() {
  if (has_failed_) FollowMembers();
  if (follows_occupancy_) {
    FindOccupied();
    FindVacated();
  }
  return knows_members() && !std::exchange(knew_members_, true);
}

void WebhookSource::ReportPresent() {
  for (const auto& [channel, occupancy] : occupied_) {
    if (!occupancy.vacant_since) observer_.OnState(channel, "", true);
  }
  if (!knows_members()) return;
  for (const auto& [topic, members] : members_->topics()) {
    for (const auto& [user_id, member] : members) OnMemberAdded(topic, user_id, member);
  }
}

void WebhookSource::ReportIfAbsent(std::string_view channel, std::string_view user_id) {
  if (user_id.empty()) {
    occupied_.try_emplace(std::string(channel), Occupancy{.vacant_since = broker_.now()});
  } else if (knows_members() &&
             !members_->Of(TopicOf(app_->id, Area::kMembers, channel)).contains(user_id)) {
    observer_.OnState(channel, user_id, false);
  }
}

WebhookSource::Occupancy& WebhookSource::Occupy(std::string_view channel) {
  Occupancy& occupancy = occupied_[std::string(channel)];
  occupancy.vacant_since.reset();
  if (knew_members_ && !members_->Of(TopicOf(app_->id, Area::kMembers, channel)).empty()) {
    occupancy.has_shown_member = true;
  }
  observer_.OnState(channel, "", true);
  return occupancy;
}

void WebhookSource::FindOccupied() {
  constexpr size_t kParts = core::InterestTable::kParts;
  for (size_t parts = 0, checks = 0; parts < kParts && checks < kChecksPerTick; ++parts) {
    for (const auto& channel : OccupiedChannels(broker_.node().interest, next_part_, *app_)) {
      ++checks;
      if (!occupied_.contains(channel)) Occupy(channel);
    }
    next_part_ = (next_part_ + 1) % kParts;
  }
}

void WebhookSource::FindVacated() {
  // A page that is reloaded is back by then.
  constexpr Duration kVacantFor = std::chrono::milliseconds(1900);
  // Longer than the members of a crashed node remain.
  constexpr Duration kMembersPatience = std::chrono::seconds(40);
  const Instant now = broker_.now();
  auto next = occupied_.upper_bound(checked_through_);
  for (size_t checks = 0; checks < kChecksPerTick && next != occupied_.end(); ++checks) {
    const auto at = next++;
    auto& [channel, occupancy] = *at;
    std::optional<Instant>& vacant_since = occupancy.vacant_since;
    checked_through_ = channel;
    if (SocketsOf(broker_.node().interest, *app_, channel) != 0) {
      if (vacant_since) Occupy(channel);
    } else if (!vacant_since) {
      vacant_since = now;
    } else if (now - *vacant_since >=
               (AwaitsMembers(channel, occupancy) ? kMembersPatience : kVacantFor)) {
      observer_.OnState(channel, "", false);
      occupied_.erase(at);
    }
  }
  if (next == occupied_.end()) checked_through_.clear();
}

bool WebhookSource::IsOfSocket(const MemberMirror::Member& member) const {
  return member.holders.find("." + app_->login->identity().user) != std::string::npos;
}

bool WebhookSource::AwaitsMembers(std::string_view channel, const Occupancy& occupancy) const {
  if (!members_ || !channel.starts_with("presence-")) return false;
  return !knew_members_ || (occupancy.has_hint && !occupancy.has_shown_member) ||
         std::ranges::any_of(members_->Of(TopicOf(app_->id, Area::kMembers, channel)),
                             [this](const auto& one) { return IsOfSocket(one.second); });
}

void WebhookSource::OnRecord(Ref<const core::Record> record) {
  wire::MessageView message;
  if (!wire::MessageView::Parse(record->bytes(), &message) || !IsUtf8(message.payload)) return;
  const std::optional<TopicParts> parts = PartsOf(message.topic);
  if (!parts) return;
  if (parts->area == Area::kClient) {
    const EventHeaders headers(message);
    std::string more = fmt::format(R"(,"event":{},"data":{},"socket_id":{})", Quote(headers.name),
                                   Quote(message.payload), Quote(headers.except));
    if (!headers.user.empty()) more += R"(,"user_id":)" + Quote(headers.user);
    observer_.OnEvent("client_event", parts->rest, more);
  } else if (!ChannelType::Of(message.payload)) {
    // No socket has sent it.
  } else if (parts->rest != kOccupiedTopic) {
    observer_.OnEvent("cache_miss", message.payload, "");
  } else if (follows_occupancy_ && !message.payload.starts_with(kUserChannelPrefix)) {
    // A mirror that is still loading never shows a member who has left meanwhile.
    Occupy(message.payload).has_hint |= knew_members_;
  }
}

void WebhookSource::SendGap(uint32_t /*lane*/, const core::Gap& gap) {
  app_->state->webhook_events_lost += gap.count;
}

void WebhookSource::OnMemberAdded(std::string_view topic, std::string_view user_id,
                                  const MemberMirror::Member& member) {
  const std::string_view channel = ChannelOfMembers(topic);
  if (channel.empty()) return;
  // The socket's hint may still be on its way, or the member may have outlived its socket.
  if (follows_occupancy_ && IsOfSocket(member)) Occupy(channel).has_shown_member = true;
  observer_.OnState(channel, user_id, true);
}

void WebhookSource::OnMemberRemoved(std::string_view topic, std::string_view user_id) {
  const std::string_view channel = ChannelOfMembers(topic);
  if (!channel.empty()) observer_.OnState(channel, user_id, false);
}

}  // namespace belfry::frontend::pusher
