// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/logins.h"

#include <fmt/format.h>

#include <future>
#include <string>
#include <utility>

#include "broker/frontend/admin/permission.h"
#include "common/topic/filter.h"

namespace belfry::daemon {

Logins::Logins(observability::Log& log, const Clock& clock)
    : refused_logins_(log, clock),
      log_(log),
      clock_(clock),
      authenticator_([this](std::function<void()> work) { workers_.Post(std::move(work)); }, this,
                     log, clock) {}

StatusOr<std::shared_ptr<const rights::Login>> Logins::Await(const std::string& authorization) {
  const StatusOr<auth::Credentials> credentials = authenticator_.Read(authorization);
  if (!credentials.ok()) return credentials.status();
  std::promise<auth::Authenticator::Result> late;
  const auto at_once = authenticator_.Authenticate(
      *credentials, "", [&late](const auto& result) { late.set_value(result); });
  const auto result = at_once ? *at_once : late.get_future().get();
  if (!result.ok()) {
    refused_logins_.Warn("login refused", {{"why", MessageOf(result.status())}});
    return result;
  }
  const Status permitted = frontend::admin::Permission(*result).AskAny(Right::kOperate);
  if (permitted.ok()) return result;
  // A browser asks its user then.
  return credentials->empty() ? MakeStatus(StatusCode::kUnauthenticated, "log in to see this page")
                              : permitted;
}

void Logins::AddMetrics(observability::MetricsPage& page) const {
  page.AddCounter(
      "belfry_auth_logins_refused_total",
      "Logins refused because of an unknown user, a wrong password or an invalid token.",
      [this] { return static_cast<double>(authenticator_.refused()); });
  page.AddCounter("belfry_auth_permissions_denied_total",
                  "Operations denied because the user lacks permission for the topic.",
                  [this] { return static_cast<double>(denied_.load()); });
  page.AddCounter(
      "belfry_auth_rate_limited_total",
      "Connections, subscriptions and publishes refused because the user reached a per-user limit.",
      [this] { return static_cast<double>(limited_.load()); });
}

void Logins::OnRefused(const rights::Login&, std::string_view user, Right right, FilterView what,
                       const rights::Decision& decision) {
  denied_.fetch_add(1, std::memory_order_relaxed);
  const std::string rule = decision.pattern.empty()
                               ? "no rule allows it"
                               : fmt::format("{} ({})", decision.pattern, decision.from);
  Warn(user, "permission denied",
       {{"user", user}, {"right", NameOf(right)}, {"topic", what.text}, {"rule", rule}});
}

void Logins::Warn(std::string_view user, std::string_view what,
                  std::initializer_list<observability::LogField> fields) {
  const std::string key = fmt::format("{} {}", what, user);
  const MutexLock lock(mutex_);
  if (warnings_.size() >= kWarningsMax) warnings_.clear();
  auto& warning = warnings_[key];
  if (warning == nullptr) {
    warning = std::make_unique<observability::RepeatedWarning>(log_, clock_);
  }
  warning->Warn(what, fields);
}

void Logins::OnLimited(std::string_view user, rights::Limit limit, uint64_t most) {
  limited_.fetch_add(1, std::memory_order_relaxed);
  const std::string_view name = rights::kLimitNames[static_cast<size_t>(limit)];
  Warn(user, fmt::format("user limit reached: {}", name), {{"user", user}, {"most", most}});
}

}  // namespace belfry::daemon
