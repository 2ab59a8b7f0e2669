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

bool Permission::Sees(const v1::SessionStatus& session) { return SeesUser(session.principal()); }

bool Permission::Sees(const v1::SubscriptionStatus& subscription) {
  return subscription.group().empty() ? SeesUser(subscription.principal())
                                      : SeesTopic(GroupStateTopic(subscription.group()));
}

bool Permission::Sees(const v1::GroupStatus& group) {
  return SeesTopic(GroupStateTopic(group.group()));
}

void Permission::LeaveOutHidden(v1::TopicStatus& topic) {
  if (topic.log().has_slowest() && !SeesOthers()) {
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
  const auto sees = [this](const auto& one) { return Sees(one); };
  Keep(*overview.mutable_groups(), sees);
  Keep(*overview.mutable_slowest_sessions(), sees);
  uint64_t own_slow = 0;
  for (const v1::SlowUser& user : overview.slow_users()) {
    if (SeesUser(user.principal())) own_slow += user.sessions();
  }
  overview.clear_slow_users();
  if (SeesOthers()) return;
  overview.set_restricted(true);
  overview.set_slow_sessions_total(own_slow);
  LeaveOutHidden(*overview.mutable_node());
  for (v1::NodeStatus& node : *overview.mutable_statuses()) LeaveOutHidden(node);
  // How many others there are is not for it, either.
  overview.set_topics_total(static_cast<uint64_t>(overview.busiest_topics_size()));
  overview.set_replay_topics_total(static_cast<uint64_t>(overview.replay_topics_size()));
}

}  // namespace belfry::frontend::admin
