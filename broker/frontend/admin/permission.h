// SPDX-License-Identifier: Apache-2.0
//
// What a caller may see and do at the listeners of operators. PERMISSION_DENIED names the user, the
// right and the topic, and is the same whether or not there is such a topic.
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

// Every topic: what it takes to do something with the node itself.
inline constexpr FilterView kEveryTopic = {FilterKind::kWildcard, ">"};

class Permission {
 public:
  // Null: everything is permitted.
  explicit Permission(std::shared_ptr<const rights::Login> login) : guard_(std::move(login)) {}

  [[nodiscard]] Status Ask(Right right, FilterView what) {
    return rights::Ask(guard_, right, what);
  }
  [[nodiscard]] Status AskAny(Right right) { return rights::AskAny(guard_, right); }

  // For lists, which leave out the rest.
  bool SeesTopic(std::string_view topic);
  // Of a topic that it sees: whose session reads it.
  void LeaveOutHidden(v1::TopicStatus& topic);
  bool SeesOthers() { return guard_.Shows(Right::kOperate, kEveryTopic); }
  bool SeesUser(std::string_view user) { return SeesOthers() || user == guard_.access()->user(); }
  // The permission rules of other users.
  bool SeesRules() { return guard_.Shows(Right::kAdminister, kEveryTopic); }
  bool Sees(const v1::SessionStatus& session);
  bool Sees(const v1::SubscriptionStatus& subscription);
  bool Sees(const v1::GroupStatus& group);
  // Of a rule, which may be for topics that the caller does not see.
  bool SeesAllOf(FilterView filter) { return guard_.Shows(Right::kOperate, filter); }
  void LeaveOutHidden(v1::Overview& overview);

 private:
  rights::Guard guard_;
};

}  // namespace belfry::frontend::admin
