// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/stored_filter.h"

#include <utility>

#include "belfry/v1/groups.pb.h"
#include "broker/api/messages.h"
#include "broker/groups/group_store.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {

StoredFilter::StoredFilter(core::Broker& broker, const std::string& group, Done done)
    : done_(std::move(done)),
      history_(broker, *this,
               {.topic = GroupStateTopic(group),
                .start = {.at = core::ReplayStart::At::kState},
                .keys = {std::string(kGroupKey)}}) {}

void StoredFilter::OnRecords(std::span<const core::Parcel> records) {
  api::ForEachMessage(records, [this](const wire::MessageView& message, const auto& /*position*/) {
    v1::StoredGroup group;
    if (group.ParseFromString(std::string(message.payload))) filter_ = group.filter();
  });
}

void StoredFilter::OnEnd(ErrorCode error) {
  const bool is_absent = error == ErrorCode::kNoReplay || error == ErrorCode::kNoKeys ||
                         (error == ErrorCode::kNone && filter_.empty());
  done_(is_absent ? ErrorCode::kNoGroup : error, filter_);
}

}  // namespace belfry::groups
