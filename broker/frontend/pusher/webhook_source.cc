// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhook_source.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "broker/frontend/pusher/channel_facts.h"
#include "broker/frontend/pusher/event.h"
#include "broker/frontend/pusher/json.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {

WebhookSource::WebhookSource(core::Broker& broker, WebhookQueue& queue)
    : broker_(broker),
      queue_(queue),
      app_(queue.app().id),
      follows_occupancy_(queue.app().Posts("channel_occupied") ||
                         queue.app().Posts("channel_vacated")),
      session_(broker.OpenInternal(*this, {})) {
  uint32_t id = 0;
  const auto subscribe = [&](FilterKind kind, Area area, std::string_view rest) {
    session_->Subscribe(++id, {kind, TopicOf(app_, area, rest)}, core::OverflowPolicy::kDropOldest);
  };
  if (queue.app().Posts("client_event")) subscribe(FilterKind::kWildcard, Area::kClient, ">");
  subscribe(FilterKind::kLiteral, Area::kControl, kCacheMissTopic);
  FollowMembers();
  if (!follows_occupancy_) return;
  subscribe(FilterKind::kLiteral, Area::kControl, kOccupiedTopic);
  for (size_t part = 0; part < core::InterestTable::kParts; ++part) {
    for (std::string& channel : OccupiedChannels(broker.node().interest, part, app_)) {
      occupied_.try_emplace(std::move(channel));
    }
  }
}

void WebhookSource::FollowMembers() {
  if (!queue_.app().Posts("member_added") && !queue_.app().Posts("member_removed")) return;
  const std::string filter = TopicOf(app_, Area::kMembers, ">");
  members_.emplace(broker_, FilterView{FilterKind::kWildcard, filter},
                   static_cast<MemberMirror::Observer&>(*this));
}

void WebhookSource::Tick() {
  if (std::exchange(has_failed_, false)) FollowMembers();
  if (!follows_occupancy_) return;
  const size_t part = next_part_++ % core::InterestTable::kParts;
  for (std::string& channel : OccupiedChannels(broker_.node().interest, part, app_)) {
    Occupy(std::move(channel));
  }
  FindVacated();
}

void WebhookSource::Occupy(std::string channel) {
  const auto [at, is_new] = occupied_.insert_or_assign(std::move(channel), std::nullopt);
  if (is_new) queue_.Add("channel_occupied", at->first);
}

void WebhookSource::FindVacated() {
  constexpr size_t kChecksPerTick = 20'000;
  // A page that is reloaded is back by then.
  constexpr Duration kVacantFor = std::chrono::milliseconds(1900);
  const Instant now = broker_.now();
  auto next = occupied_.upper_bound(checked_through_);
  for (size_t checks = 0; checks < kChecksPerTick && next != occupied_.end(); ++checks) {
    const auto at = next++;
    auto& [channel, vacant_since] = *at;
    checked_through_ = channel;
    const std::string topic = EventTopicOf(app_, channel, *ChannelType::Of(channel));
    if (broker_.node().interest.SubscribersOf(topic).active != 0) {
      vacant_since.reset();
    } else if (!vacant_since) {
      vacant_since = now;
    } else if (now - *vacant_since >= kVacantFor) {
      queue_.Add("channel_vacated", channel);
      occupied_.erase(at);
    }
  }
  if (next == occupied_.end()) checked_through_.clear();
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
    queue_.Add("client_event", parts->rest, more);
  } else if (!ChannelType::Of(message.payload)) {
    // No socket has sent it.
  } else if (parts->rest == kOccupiedTopic) {
    Occupy(std::string(message.payload));
  } else {
    queue_.Add("cache_miss", message.payload);
  }
}

void WebhookSource::SendGap(uint32_t /*lane*/, const core::Gap& gap) {
  queue_.app().state->webhook_events_lost += gap.count;
}

void WebhookSource::OnMemberAdded(std::string_view topic, std::string_view user_id,
                                  const MemberMirror::Member& /*member*/) {
  AddMemberEvent("member_added", topic, user_id);
}

void WebhookSource::OnMemberRemoved(std::string_view topic, std::string_view user_id) {
  AddMemberEvent("member_removed", topic, user_id);
}

void WebhookSource::AddMemberEvent(std::string_view name, std::string_view topic,
                                   std::string_view user_id) {
  if (const std::optional<TopicParts> parts = PartsOf(topic)) {
    queue_.Add(name, parts->rest, R"(,"user_id":)" + Quote(user_id));
  }
}

}  // namespace belfry::frontend::pusher
