// SPDX-License-Identifier: Apache-2.0
//
// Pusher's channels, and the topics that carry them. All topics of an app begin with its id:
//
//     APP.events.CHANNEL      what servers publish      APP.members.CHANNEL   presence members
//     APP.cache.CHANNEL       the same, cache channels  APP.users.USER        events to a user
//     APP.client.CHANNEL      client events             APP.control.…         between nodes
//
// Threads: values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/broker.h"

namespace belfry::frontend::pusher {

inline constexpr std::string_view kEventHeader = "pusher-event";
// The socket that does not get the event.
inline constexpr std::string_view kExceptHeader = "pusher-except";
// The member that has sent a client event.
inline constexpr std::string_view kUserHeader = "pusher-user";

inline constexpr size_t kNameBytesMax = 200;
inline constexpr std::string_view kUserChannelPrefix = "#server-to-user-";
inline constexpr std::string_view kClientEventPrefix = "client-";
inline constexpr std::string_view kChannelNameRule =
    "a channel's name has 1 to 200 letters, digits and _ - = @ , . ;";

// The second segment of a topic.
enum class Area : uint8_t { kEvents, kCache, kClient, kMembers, kUsers, kControl };
std::string TopicOf(std::string_view app, Area area, std::string_view rest);
struct TopicParts {
  Area area;
  std::string_view rest;
};
std::optional<TopicParts> PartsOf(std::string_view topic);

// In Area::kControl. The payload of the first two is a channel's name.
inline constexpr std::string_view kOccupiedTopic = "occupied";
inline constexpr std::string_view kCacheMissTopic = "missed";
// Before a user's id. Any message closes the user's sockets.
inline constexpr std::string_view kTerminatePrefix = "terminate.";

struct ChannelType {
  enum class Kind : uint8_t { kPublic, kPrivate, kEncrypted, kPresence, kUser };
  // None: it is no channel's name.
  static std::optional<ChannelType> Of(std::string_view channel);
  bool takes_client_events() const { return kind == Kind::kPrivate || kind == Kind::kPresence; }

  Kind kind = Kind::kPublic;
  bool caches = false;
};

// Where servers publish to the channel.
std::string EventTopicOf(std::string_view app, std::string_view channel, ChannelType type);
bool IsUserId(std::string_view id);

// Empty: the topics of this area have the settings that the channel needs. Otherwise which to make.
std::string MissingSetting(core::Broker& broker, std::string_view app, Area area,
                           std::string_view channel);

}  // namespace belfry::frontend::pusher
