// SPDX-License-Identifier: Apache-2.0
#include "broker/api/topic_settings.h"

#include <chrono>
#include <string>

#include "common/duration.h"

namespace belfry::api {
namespace {

Status TakeReplay(const v1::TopicSettings& settings, store::TopicChange& change) {
  if (!settings.has_replay()) return {};
  change.replay = ReplayKindOf(settings.replay());
  if (change.replay) return {};
  return InvalidArgument("unknown value for replay; use none, memory or disk");
}

Status TakeDurability(const v1::TopicSettings& settings, store::TopicChange& change) {
  if (!settings.has_durability()) return {};
  change.durability = DurabilityOf(settings.durability());
  if (change.durability) return {};
  return InvalidArgument("unknown value for durability; use sync or async");
}

Status TakeRetention(const v1::TopicSettings& settings, store::TopicChange& change) {
  if (settings.has_retain_age_ms()) {
    constexpr auto kMax = std::chrono::duration_cast<std::chrono::milliseconds>(kRetainAgeMax);
    if (settings.retain_age_ms() > static_cast<uint64_t>(kMax.count())) {
      return InvalidArgument("retain_age is not within 0s to 3650d; choose a shorter one");
    }
    change.retain_age = std::chrono::milliseconds(settings.retain_age_ms());
  }
  if (settings.has_retain_bytes()) change.retain_bytes = settings.retain_bytes();
  if (settings.has_retain_messages()) change.retain_messages = settings.retain_messages();
  if (settings.has_replicas()) change.replicas = settings.replicas();
  if (settings.has_keys()) change.keys = settings.keys();
  return {};
}

}  // namespace

void FillSettings(const TopicSettings& settings, v1::TopicSettings& out) {
  out.set_replay(std::string(ReplayKindName(settings.replay)));
  out.set_durability(std::string(DurabilityName(settings.durability)));
  out.set_retain_age_ms(ToMilliseconds(settings.retain_age));
  out.set_retain_bytes(settings.retain_bytes);
  out.set_retain_messages(settings.retain_messages);
  if (settings.replicas != 1) out.set_replicas(static_cast<uint32_t>(settings.replicas));
  if (settings.keys != 0) out.set_keys(settings.keys);
}

StatusOr<TopicSettings> SettingsOf(const v1::TopicSettings& settings) {
  store::TopicChange change;
  for (const auto take : {TakeReplay, TakeDurability, TakeRetention}) {
    if (Status valid = take(settings, change); !valid.ok()) return valid;
  }
  return TopicSettings{.replay = change.replay.value_or(ReplayKind::kNone),
                       .durability = change.durability.value_or(Durability::kSync),
                       .keys = change.keys.value_or(0),
                       .retain_age = change.retain_age.value_or(Duration(0)),
                       .retain_bytes = change.retain_bytes.value_or(0),
                       .retain_messages = change.retain_messages.value_or(0),
                       .replicas = change.replicas.value_or(1)};
}

StatusOr<store::TopicChange> ChangeOf(const v1::SetTopicRequest& request) {
  store::TopicChange change;
  change.name = request.topic();
  change.is_filter = request.wildcard();
  Status valid = store::ValidateName(change);
  if (!valid.ok()) return valid;
  change.reset = request.reset();
  change.delete_messages = request.delete_messages();
  change.protect_messages = request.protect_messages();
  change.replicas_source = store::ReplicasSource::kUser;
  for (const auto take : {TakeReplay, TakeDurability, TakeRetention}) {
    if (valid = take(request.settings(), change); !valid.ok()) return valid;
  }
  return change;
}

}  // namespace belfry::api
