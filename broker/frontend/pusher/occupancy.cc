// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/occupancy.h"

#include <fmt/format.h>

#include "broker/frontend/pusher/channel.h"
#include "common/topic/channel.h"

namespace belfry::frontend::pusher {
namespace {

std::string CountNameOf(const App& app, std::string_view channel) {
  return fmt::format("{}{}{}{}", kSocketCountMark, app.id, channel.empty() ? "" : ".", channel);
}

// Empty: servers publish to no channel by this topic.
std::string_view ChannelOfEventTopic(std::string_view topic) {
  const std::optional<TopicParts> parts = PartsOf(topic);
  const auto type = parts ? ChannelType::Of(parts->rest) : std::nullopt;
  const bool is_one = type && parts->area == (type->caches ? Area::kCache : Area::kEvents);
  return is_one ? parts->rest : std::string_view();
}

}  // namespace

void CountSocket(core::Broker& broker, const App& app, std::string_view channel, int32_t by) {
  broker.node().interest.Change({FilterKind::kLiteral, CountNameOf(app, channel)}, broker.self(),
                                {.routed = by, .active = by});
}

uint32_t SocketsOf(const core::InterestTable& interest, const App& app, std::string_view channel) {
  const auto type = app.state->has_older_nodes ? ChannelType::Of(channel) : std::nullopt;
  return interest
      .SubscribersOf(type ? EventTopicOf(app.id, channel, *type) : CountNameOf(app, channel))
      .active;
}

std::vector<std::string> OccupiedChannels(const core::InterestTable& interest, size_t part,
                                          const App& app) {
  const bool by_topics = app.state->has_older_nodes;
  const std::string prefix = (by_topics ? app.id : CountNameOf(app, "")) + ".";
  std::vector<std::string> channels;
  interest.ForEachActiveLiteral(part, prefix, [&](std::string_view name) {
    name = by_topics ? ChannelOfEventTopic(name) : name.substr(prefix.size());
    if (!name.empty() && !name.starts_with(kUserChannelPrefix)) channels.emplace_back(name);
  });
  return channels;
}

}  // namespace belfry::frontend::pusher
