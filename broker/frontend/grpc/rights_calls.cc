// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/rights_calls.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/permission.h"
#include "common/topic/filter.h"
#include "common/topic/topic.h"
#include "common/topic/topic_pattern.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

using rights::Access;
using rights::Grants;

std::string_view NameOf(rights::Proof proof) {
  switch (proof) {
    case rights::Proof::kCertificate:
      return "certificate";
    case rights::Proof::kPassword:
      return "password";
    case rights::Proof::kToken:
      return "token";
    case rights::Proof::kNone:
      break;
  }
  return "none";
}

void AddLimits(const rights::Login& login, v1::WhoAmIResponse& answer) {
  const config::UserLimits limits = login.Current()->limits();
  const std::shared_ptr<rights::Usage> usage = login.CurrentUsage();
  // A reload may have come in between.
  if (usage == nullptr) return;
  const auto add = [&](rights::Limit limit, uint64_t most) -> v1::UserLimit* {
    if (most == 0) return nullptr;
    v1::UserLimit* const out = answer.add_limits();
    out->set_name(std::string(rights::kLimitNames[static_cast<size_t>(limit)]));
    out->set_most(most);
    return out;
  };
  if (auto* const out = add(rights::Limit::kConnections, limits.connections)) {
    out->set_now(usage->connections);
  }
  if (auto* const out = add(rights::Limit::kSubscriptions, limits.subscriptions)) {
    out->set_now(usage->subscriptions);
  }
  add(rights::Limit::kPublishes, limits.publishes_per_second);
  add(rights::Limit::kBytes, limits.bytes_per_second);
}

void WhoAmI(const rpc::Responder<v1::WhoAmIResponse>& responder) {
  v1::WhoAmIResponse answer;
  answer.set_login("none");
  const std::shared_ptr<const rights::Login> login = responder.call()->peer().login;
  if (login == nullptr) return responder.Answer(answer);
  const std::shared_ptr<const Access> access = login->Current();
  answer.set_login(std::string(NameOf(login->identity().proof)));
  answer.set_expires_unix_ms(login->identity().expires_unix_us / 1000);
  if (access->everything()) return responder.Answer(answer);
  answer.set_user(access->user());
  for (size_t right = 0; right < kRights; ++right) {
    v1::RightRules rules;
    for (const auto& [effect, rule] : access->RulesFor(static_cast<Right>(right))) {
      v1::RightRule& out = *rules.add_rules();
      out.set_pattern(rule->pattern.text());
      out.set_deny(effect == Grants::Effect::kDeny);
      out.set_from(rule->from);
    }
    if (rules.rules().empty()) continue;
    rules.set_right(std::string(kRightNames[right]));
    *answer.add_rights() = std::move(rules);
  }
  AddLimits(*login, answer);
  responder.Answer(answer);
}

FilterView FilterOf(Right right, std::string_view text) {
  if (text.starts_with(kGlobMark)) return {FilterKind::kGlob, text.substr(kGlobMark.size())};
  return {right == Right::kPublish ? FilterKind::kLiteral : FilterKind::kWildcard, text};
}

// Whose rights are asked for. Null: everybody may do everything.
StatusOr<std::shared_ptr<const Access>> AccessOf(const std::shared_ptr<const rights::Login>& login,
                                                 const std::string& user) {
  if (login == nullptr) return nullptr;
  std::shared_ptr<const Access> own = login->Current();
  if (user.empty() || user == own->user()) return own;
  if (Status status = admin::Permission(login).Ask(Right::kAdminister, admin::kEveryTopic);
      !status.ok()) {
    return status;
  }
  if (own->everything()) return own;
  std::shared_ptr<const Access> other = login->users().Get()->Find(user);
  if (other == nullptr) return NotFound(fmt::format("[[users]] has no user {}", user));
  return other;
}

void CheckRight(const v1::CheckRightRequest& request,
                const rpc::Responder<v1::CheckRightResponse>& responder) {
  const std::optional<Right> right = RightOf(request.right());
  if (!right) {
    return responder.Fail(InvalidArgument(
        fmt::format("unknown permission; use one of {}", fmt::join(kRightNames, ", "))));
  }
  const FilterView what = FilterOf(*right, request.topic());
  if (Status status = ValidateFilter(what, kTopicBytesMax); !status.ok()) {
    return responder.Fail(status);
  }
  const auto access = AccessOf(responder.call()->peer().login, request.user());
  if (!access.ok()) return responder.Fail(access.status());
  v1::CheckRightResponse answer;
  answer.set_allowed(true);
  if (*access != nullptr) {
    const rights::Decision decision = (*access)->Decide(*right, what);
    answer.set_allowed(decision.allowed);
    if (!decision.pattern.empty()) {
      answer.mutable_rule()->set_pattern(std::string(decision.pattern));
      answer.mutable_rule()->set_deny(!decision.allowed);
      answer.mutable_rule()->set_from(std::string(decision.from));
    }
  }
  responder.Answer(answer);
}

}  // namespace

void AddRightsCalls(rpc::ServiceTable& table) {
  rpc::AddUnary<v1::WhoAmIRequest, v1::WhoAmIResponse>(
      table, "/belfry.v1.Admin/WhoAmI", {},
      [](const v1::WhoAmIRequest&, const rpc::Responder<v1::WhoAmIResponse>& responder) {
        WhoAmI(responder);
      });
  rpc::AddUnary<v1::CheckRightRequest, v1::CheckRightResponse>(
      table, "/belfry.v1.Admin/CheckRight", {},
      [](const v1::CheckRightRequest& request,
         const rpc::Responder<v1::CheckRightResponse>& responder) {
        CheckRight(request, responder);
      });
}

}  // namespace belfry::frontend::grpc
