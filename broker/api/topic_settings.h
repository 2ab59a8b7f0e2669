// SPDX-License-Identifier: Apache-2.0
//
// Settings of topics between the Admin service's messages and the store.
//
// Threads: functions of their arguments. Errors: INVALID_ARGUMENT for what no store knows.
#pragma once

#include "belfry/v1/admin.pb.h"
#include "broker/store/topic_change.h"
#include "common/status.h"
#include "common/topic/topic_settings.h"

namespace belfry::api {

void FillSettings(const TopicSettings& settings, v1::TopicSettings& out);
// Of what FillSettings made, here or on another node.
StatusOr<TopicSettings> SettingsOf(const v1::TopicSettings& settings);
StatusOr<store::TopicChange> ChangeOf(const v1::SetTopicRequest& request);

}  // namespace belfry::api
