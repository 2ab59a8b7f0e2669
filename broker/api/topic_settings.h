// SPDX-License-Identifier: Apache-2.0
//
// Converts topic settings between the Admin service's messages and the store's types.
//
// Threads: pure functions. Errors: INVALID_ARGUMENT for unknown or out-of-range values.
#pragma once

#include "belfry/v1/admin.pb.h"
#include "broker/store/settings/topic_change.h"
#include "common/status.h"
#include "common/topic/topic_settings.h"

namespace belfry::api {

void FillSettings(const TopicSettings& settings, v1::TopicSettings& out);
// The inverse of FillSettings, which may have run on another node.
StatusOr<TopicSettings> SettingsOf(const v1::TopicSettings& settings);
StatusOr<store::TopicChange> ChangeOf(const v1::SetTopicRequest& request);

}  // namespace belfry::api
