// SPDX-License-Identifier: Apache-2.0
//
// Decides what a caller may see and do on the operator listeners. PERMISSION_DENIED names the user,
// the permission and the topic, and does not reveal whether the topic exists.
//
//     look at a topic                   operate that topic
//     the node, its numbers             operate any topic
//     settings, sessions of others      operate ">"
//     end sessions, drain, back up      administer ">"
//
// Threads: Confined to the caller's thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "broker/rights/denial.h"
#include "common/right.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::frontend::admin {

// Operations on the node itself need a permission for this filter, which matches every topic.
inline constexpr FilterView kEveryTopic = {FilterKind::kWildcard, ">"};

class Permission {
 public:
  // A null `login` permits everything.
  explicit Permission(std::shared_ptr<const rights::Login> login) : guard_(std::move(login)) {}

  [[nodiscard]] Status Ask(Right right, FilterView what) {
    return rights::Ask(guard_, right, what);
  }
  [[nodiscard]] Status AskAny(Right right) { return rights::AskAny(guard_, right); }

  // The Sees functions filter lists, which omit what the caller may not see.
  bool SeesTopic(std::string_view topic);
  // Removes the topic's slowest reader, unless the caller may see other users' sessions.
  void LeaveOutHidden(v1::TopicStatus& topic);
  void LeaveOutHidden(v1::NodeStatus& node) {
    if (!SeesOthers()) node.clear_recent_evictions();
  }
  bool SeesOthers() { return guard_.Shows(Right::kOperate, kEveryTopic); }
  bool SeesUser(std::string_view user) { return SeesOthers() || user == guard_.access()->user(); }
  // Whether the caller may see the permission rules of other users.
  bool SeesRules() { return guard_.Shows(Right::kAdminister, kEveryTopic); }
  bool Sees(const v1::SessionStatus& session);
  bool Sees(const v1::SubscriptionStatus& subscription);
  bool Sees(const v1::GroupStatus& group);
  // Whether the caller may see every topic of `filter`, such as the filter of a topic rule.
  bool SeesAllOf(FilterView filter) { return guard_.Shows(Right::kOperate, filter); }
  void LeaveOutHidden(v1::Overview& overview);

 private:
  rights::Guard guard_;
};

}  // namespace belfry::frontend::admin
