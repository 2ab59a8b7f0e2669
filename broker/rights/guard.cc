// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/guard.h"

#include <utility>

namespace belfry::rights {

Guard::Guard(std::shared_ptr<const Login> login) : login_(std::move(login)) {
  if (login_ == nullptr) return;
  Refresh();
  taken_version_ = version_;
}

void Guard::Refresh() {
  // Read the version before the permissions, so that the next check sees a concurrent change.
  version_ = login_->users().version();
  access_ = login_->Current();
  const config::UserLimits& limits = access_->limits();
  const bool limited = limits.publishes_per_second != 0 || limits.bytes_per_second != 0;
  usage_ = limited ? login_->CurrentUsage() : nullptr;
  permitted_.clear();
}

bool Guard::TakeChange() {
  PermitsEverything();
  return std::exchange(taken_version_, version_) != version_;
}

bool Guard::Shows(Right right, FilterView what) {
  return PermitsEverything() || access_->Decide(right, what).allowed;
}

bool Guard::Has(Right right) { return PermitsEverything() || access_->Has(right); }

bool Guard::HasUpstream() { return PermitsEverything() || access_->HasUpstream(); }

bool Guard::Decide(Right right, FilterView what) const {
  const Decision decision = access_->Decide(right, what);
  if (!decision.allowed && login_->users().observer() != nullptr) {
    login_->users().observer()->OnRefused(*login_, access_->user(), right, what, decision);
  }
  return decision.allowed;
}

bool Guard::TakeRate(size_t bytes, Instant now) {
  const config::UserLimits& limits = access_->limits();
  if (const uint64_t most = limits.publishes_per_second;
      most != 0 && !usage_->publishes.Take(1, most, now)) {
    login_->ReportLimited(access_->user(), Limit::kPublishes, most);
    return false;
  }
  if (const uint64_t most = limits.bytes_per_second;
      most != 0 && !usage_->bytes.Take(bytes, most, now)) {
    if (limits.publishes_per_second != 0) usage_->publishes.Return(1, limits.publishes_per_second);
    login_->ReportLimited(access_->user(), Limit::kBytes, most);
    return false;
  }
  return true;
}

bool Guard::DecidePublish(std::string_view topic) {
  if (!Decide(Right::kPublish, {FilterKind::kLiteral, topic})) return false;
  if (permitted_.size() >= kRememberedMax) permitted_.clear();
  permitted_.emplace(topic);
  return true;
}

}  // namespace belfry::rights
