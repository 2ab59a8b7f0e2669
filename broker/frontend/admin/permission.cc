// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/permission.h"

#include <algorithm>

#include "common/topic/group_topics.h"

namespace belfry::frontend::admin {
namespace {

template <class List, class Sees>
void Keep(List& list, const Sees& sees) {
  list.erase(std::remove_if(list.begin(), list.end(), [&](const auto& one) { return !sees(one); }),
             list.end());
}

}  // namespace

bool Permission::SeesTopic(std::string_view topic) {
  return guard_.Shows(Right::kOperate, {FilterKind::kLiteral, topic});
}

bool Permission::Sees(const v1::SessionStatus& session) {
  // A message without a session says what is missing from the list.
  return session.session_id().empty() || guard_.Shows(Right::kOperate, kEveryTopic) ||
         session.principal() == guard_.access()->user();
}

void Permission::LeaveOutHidden(v1::TopicStatus& topic) {
  if (topic.log().has_slowest() && !guard_.Shows(Right::kOperate, kEveryTopic)) {
    topic.mutable_log()->clear_slowest();
  }
}

void Permission::LeaveOutHidden(v1::Overview& overview) {
  for (auto* topics : {overview.mutable_busiest_topics(), overview.mutable_replay_topics()}) {
    for (v1::TopicStatus& topic : *topics) LeaveOutHidden(topic);
  }
  const auto sees_topic = [this](const auto& topic) { return SeesTopic(topic.topic()); };
  Keep(*overview.mutable_busiest_topics(), sees_topic);
  Keep(*overview.mutable_replay_topics(), sees_topic);
  Keep(*overview.mutable_groups(),
       [this](const auto& group) { return SeesTopic(GroupStateTopic(group.group())); });
  Keep(*overview.mutable_slowest_sessions(), [this](const auto& session) { return Sees(session); });
  if (guard_.Shows(Right::kOperate, kEveryTopic)) return;
  // How many others there are is not for it, either.
  overview.set_topics_total(static_cast<uint64_t>(overview.busiest_topics_size()));
  overview.set_replay_topics_total(static_cast<uint64_t>(overview.replay_topics_size()));
}

}  // namespace belfry::frontend::admin
