// SPDX-License-Identifier: Apache-2.0
//
// The fields of a topic's settings that one change has set. The other fields stay as they are.
//
// Threads: values.
#pragma once

#include <cstdint>

#include "common/topic/topic_settings.h"

namespace belfry::store {

// A mask of the bits below. The bit values are stored on disk and sent to other nodes.
using SettingFields = uint32_t;

namespace field {
inline constexpr SettingFields kReplay = 1;
inline constexpr SettingFields kDurability = 2;
inline constexpr SettingFields kRetainAge = 4;
inline constexpr SettingFields kRetainBytes = 8;
inline constexpr SettingFields kRetainMessages = 16;
inline constexpr SettingFields kReplicas = 32;
inline constexpr SettingFields kKeys = 64;
inline constexpr SettingFields kAll = 127;
// Like kAll, but a filter with this mask also applies to the broker's own topics. Every setting
// written by releases up to 0.3 has this mask.
inline constexpr SettingFields kWhole = 255;
}  // namespace field

// Who chose a setting's replication factor. The values are stored on disk and sent to other nodes.
enum class ReplicasSource : uint8_t {
  // Releases up to 0.5 do not record it.
  kUnknown = 0,
  // The factor follows `belfry cluster replicas`.
  kDefault = 1,
  kUser = 2,
};

struct PartialSettings {
  TopicSettings values{};
  SettingFields fields = field::kWhole;
  ReplicasSource replicas_source = ReplicasSource::kUnknown;

  bool whole() const { return fields == field::kWhole; }
  bool Sets(SettingFields any) const { return (fields & any) != 0; }

  // Returns `below` with the set fields replaced.
  TopicSettings Over(TopicSettings below) const {
    const auto take = [&](SettingFields bit, auto member) {
      if ((fields & bit) != 0) below.*member = values.*member;
    };
    take(field::kReplay, &TopicSettings::replay);
    take(field::kDurability, &TopicSettings::durability);
    take(field::kRetainAge, &TopicSettings::retain_age);
    take(field::kRetainBytes, &TopicSettings::retain_bytes);
    take(field::kRetainMessages, &TopicSettings::retain_messages);
    take(field::kReplicas, &TopicSettings::replicas);
    take(field::kKeys, &TopicSettings::keys);
    return below;
  }

  PartialSettings Only(SettingFields some) const {
    const PartialSettings part = {values, fields & some};
    return {part.Over({}), part.fields,
            part.Sets(field::kReplicas) ? replicas_source : ReplicasSource::kUnknown};
  }

  bool operator==(const PartialSettings&) const = default;
};

// Resolves conflicts between fields that come from different rules. Resets fields that have no
// meaning for the kind of replay, and makes replicated topics sync even if a rule says async.
inline TopicSettings Consistent(TopicSettings settings) {
  if (settings.replay == ReplayKind::kNone) return {};
  if (settings.replay != ReplayKind::kDisk || settings.replicas != 1) {
    settings.durability = Durability::kSync;
  }
  return settings;
}

}  // namespace belfry::store
