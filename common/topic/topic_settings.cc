// SPDX-License-Identifier: Apache-2.0
#include "common/topic/topic_settings.h"

#include <algorithm>
#include <iterator>

#include "common/check.h"

namespace belfry {
namespace {

template <class Enum, size_t N>
std::optional<Enum> ValueOf(std::string_view name, const std::string_view (&names)[N]) {
  const auto* found = std::find(std::begin(names), std::end(names), name);
  if (found == std::end(names)) return std::nullopt;
  return static_cast<Enum>(found - std::begin(names));
}

}  // namespace

std::string_view ReplayKindName(ReplayKind kind) {
  BELFRY_CHECK(static_cast<size_t>(kind) < std::size(kReplayKindNames));
  return kReplayKindNames[static_cast<size_t>(kind)];
}

std::string_view DurabilityName(Durability durability) {
  BELFRY_CHECK(static_cast<size_t>(durability) < std::size(kDurabilityNames));
  return kDurabilityNames[static_cast<size_t>(durability)];
}

std::optional<ReplayKind> ReplayKindOf(std::string_view name) {
  return ValueOf<ReplayKind>(name, kReplayKindNames);
}

std::optional<Durability> DurabilityOf(std::string_view name) {
  return ValueOf<Durability>(name, kDurabilityNames);
}

Status ValidateTopicSettings(const TopicSettings& settings) {
  if (settings.durability == Durability::kAsync && settings.replay != ReplayKind::kDisk) {
    return InvalidArgument(
        "durability = \"async\" has no meaning without replay = \"disk\"; set replay to \"disk\", "
        "or leave durability at \"sync\"");
  }
  const bool retains = settings.retain_age != Duration(0) || settings.retain_bytes != 0 ||
                       settings.retain_messages != 0;
  if (retains && settings.replay == ReplayKind::kNone) {
    return InvalidArgument(
        "retain_age, retain_bytes and retain_messages have no meaning with replay = \"none\"; set "
        "replay to \"memory\" or \"disk\", or leave them out");
  }
  if (settings.replicas != 1 && settings.replicas != 3 && settings.replicas != 5) {
    return InvalidArgument(
        "replicas is not 1, 3 or 5; an even number tolerates no more failures than the odd number "
        "below it");
  }
  if (settings.replicas != 1 && settings.replay == ReplayKind::kNone) {
    return InvalidArgument(
        "replicas has no meaning with replay = \"none\"; set replay to \"disk\" or \"memory\", or "
        "leave replicas out");
  }
  if (settings.replicas != 1 && settings.durability != Durability::kSync) {
    return InvalidArgument(
        "replicas needs durability = \"sync\": an unsynced replica does not survive a power "
        "failure; set replicas to 1, or durability to \"sync\"");
  }
  if (settings.keys != 0 && settings.replay == ReplayKind::kNone) {
    return InvalidArgument(
        "keys has no meaning with replay = \"none\"; set replay to \"disk\" or \"memory\", or leave "
        "keys out");
  }
  if (settings.keys > kKeysMax) return InvalidArgument("keys is not within 0 to 100000000");
  if (settings.retain_age < Duration(0) || settings.retain_age > kRetainAgeMax) {
    return InvalidArgument("retain_age is not within 0s to 3650d");
  }
  if (settings.retain_bytes > kRetainBytesMax) {
    return InvalidArgument("retain_bytes is not within 0B to 1024TiB");
  }
  if (settings.retain_messages > kRetainMessagesMax) {
    return InvalidArgument("retain_messages is not within 0 to 1000000000000000");
  }
  return {};
}

}  // namespace belfry
