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

}  // namespace

void CountSocket(core::Broker& broker, const App& app, std::string_view channel, int32_t by) {
  broker.node().interest.Change({FilterKind::kLiteral, CountNameOf(app, channel)}, broker.self(),
                                {.routed = by, .active = by});
}

uint32_t SocketsOf(const core::InterestTable& interest, const App& app, std::string_view channel) {
  return interest.SubscribersOf(CountNameOf(app, channel)).active;
}

std::vector<std::string> OccupiedChannels(const core::InterestTable& interest, size_t part,
                                          const App& app) {
  const std::string prefix = CountNameOf(app, "") + ".";
  std::vector<std::string> channels;
  interest.ForEachActiveLiteral(part, prefix, [&](std::string_view name) {
    name.remove_prefix(prefix.size());
    if (!name.empty() && !name.starts_with(kUserChannelPrefix)) channels.emplace_back(name);
  });
  return channels;
}

}  // namespace belfry::frontend::pusher
