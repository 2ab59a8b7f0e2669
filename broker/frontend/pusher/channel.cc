// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/config/config.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {
namespace {

// By Area.
constexpr std::array<std::string_view, 6> kAreaNames = {"events",  "cache", "client",
                                                        "members", "users", "control"};

bool Strip(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

}  // namespace

std::string TopicOf(std::string_view app, Area area, std::string_view rest) {
  return fmt::format("{}.{}.{}", app, kAreaNames[static_cast<size_t>(area)], rest);
}

std::optional<TopicParts> PartsOf(std::string_view topic) {
  topic.remove_prefix(topic.find('.') + 1);
  const size_t dot = topic.find('.');
  const auto* const area = std::ranges::find(kAreaNames, topic.substr(0, dot));
  if (dot == std::string_view::npos || area == kAreaNames.end()) return std::nullopt;
  return TopicParts{static_cast<Area>(area - kAreaNames.begin()), topic.substr(dot + 1)};
}

std::optional<ChannelType> ChannelType::Of(std::string_view channel) {
  if (Strip(channel, kUserChannelPrefix)) {
    return IsUserId(channel) ? std::optional(ChannelType{Kind::kUser}) : std::nullopt;
  }
  if (channel.empty() || channel.size() > kNameBytesMax ||
      !std::ranges::all_of(channel, config::IsPusherChannelCharacter)) {
    return std::nullopt;
  }
  const Kind kind = Strip(channel, "private-encrypted-") ? Kind::kEncrypted
                    : Strip(channel, "private-")         ? Kind::kPrivate
                    : Strip(channel, "presence-")        ? Kind::kPresence
                                                         : Kind::kPublic;
  return ChannelType{kind, channel.starts_with("cache-")};
}

std::string EventTopicOf(std::string_view app, std::string_view channel, ChannelType type) {
  if (Strip(channel, kUserChannelPrefix)) return TopicOf(app, Area::kUsers, channel);
  return TopicOf(app, type.caches ? Area::kCache : Area::kEvents, channel);
}

bool IsUserId(std::string_view id) {
  return !id.empty() && id.size() <= kNameBytesMax && IsPlainText(id);
}

std::string MissingSetting(core::Broker& broker, std::string_view app, Area area,
                           std::string_view channel) {
  const core::ReplayCatalog* const logs = broker.node().replay;
  const auto entry =
      logs == nullptr ? core::ReplayCatalog::Entry{} : logs->Find(TopicOf(app, area, channel));
  if (area == Area::kMembers ? entry.keeps_values : entry.replay) return "";
  return fmt::format("{} need a [[topics]] table with match = \"{}\", {}",
                     area == Area::kMembers ? "presence channels and webhooks" : "cache channels",
                     TopicOf(app, area, ">"),
                     area == Area::kMembers ? "replay = \"disk\" and keys = 10000"
                                            : "replay = \"memory\" and retain_messages = 100");
}

}  // namespace belfry::frontend::pusher
