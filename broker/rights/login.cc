// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/login.h"

namespace belfry::rights {

void UsersInForce::Set(std::shared_ptr<const Users> users) {
  const MutexLock lock(mutex_);
  users_ = std::move(users);
  version_.fetch_add(1, std::memory_order_release);
}

std::shared_ptr<const Users> UsersInForce::Get() const {
  const MutexLock lock(mutex_);
  return users_;
}

std::shared_ptr<const Access> Login::Current() const {
  // Read the version first, so that the next call sees a concurrent change.
  const uint64_t version = users_.version();
  {
    const MutexLock lock(mutex_);
    if (version_ == version) return access_;
  }
  std::shared_ptr<const Access> access = users_.Get()->Of(identity_);
  if (access == nullptr) access = std::make_shared<Access>("", Access::Layers());
  const MutexLock lock(mutex_);
  version_ = version;
  access_ = access;
  return access;
}

std::shared_ptr<Usage> Login::CurrentUsage() const {
  const std::shared_ptr<const Access> access = Current();
  const bool counted = !access->everything() && !access->nobody();
  return counted ? users_.usage().Of(access->user()) : nullptr;
}

void Login::ReportLimited(std::string_view user, Limit limit, uint64_t most) const {
  if (users_.observer() != nullptr) users_.observer()->OnLimited(user, limit, most);
}

}  // namespace belfry::rights
