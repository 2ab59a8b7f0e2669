// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/usage.h"

#include <algorithm>
#include <utility>

#include "broker/rights/login.h"

namespace belfry::rights {
namespace {

constexpr int64_t kSecond = std::chrono::nanoseconds(std::chrono::seconds(1)).count();

// Returns the nanoseconds in which the bucket refills by `amount`.
int64_t RefillNanos(uint64_t amount, uint64_t per_second) {
  return static_cast<int64_t>(static_cast<double>(amount) * kSecond /
                              static_cast<double>(per_second));
}

}  // namespace

bool Rate::Take(uint64_t amount, uint64_t per_second, Instant now) {
  const int64_t at = now.time_since_epoch().count();
  if (per_second_.load(std::memory_order_relaxed) != per_second) {
    per_second_.store(per_second, std::memory_order_relaxed);
    refilled_at_.store(0, std::memory_order_relaxed);
  }
  const int64_t takes = RefillNanos(amount, per_second);
  int64_t refilled_at = refilled_at_.load(std::memory_order_relaxed);
  int64_t next = 0;
  do {
    next = std::max(refilled_at, at) + takes;
    if (next - at > kSecond && refilled_at > at) return false;
  } while (!refilled_at_.compare_exchange_weak(refilled_at, next, std::memory_order_relaxed));
  return true;
}

void Rate::Return(uint64_t amount, uint64_t per_second) {
  refilled_at_.fetch_sub(RefillNanos(amount, per_second), std::memory_order_relaxed);
}

std::shared_ptr<Usage> UsageTable::Of(std::string_view user) {
  const MutexLock lock(mutex_);
  if (const auto found = users_.find(user); found != users_.end()) return found->second;
  if (users_.size() >= prune_threshold_) {
    // Users of issuers come and go, so drop the unreferenced entries. Their rate limits reset.
    absl::erase_if(users_, [](const auto& entry) { return entry.second.use_count() == 1; });
    prune_threshold_ = std::max(kPruneThresholdMin, 2 * users_.size());
  }
  return users_.emplace(user, std::make_shared<Usage>()).first->second;
}

void Share::Follow(const std::shared_ptr<const Login>& login) {
  std::shared_ptr<Usage> usage = login == nullptr ? nullptr : login->CurrentUsage();
  if (usage == usage_) return;
  if (usage_ != nullptr) counter() -= count_;
  usage_ = std::move(usage);
  if (usage_ != nullptr) counter() += count_;
}

void Share::Add(const std::shared_ptr<const Login>& login) {
  // A reload may have mapped the client to another user.
  Follow(login);
  ++count_;
  if (usage_ != nullptr) ++counter();
}

bool Share::TryAdd(const std::shared_ptr<const Login>& login) {
  Add(login);
  if (usage_ == nullptr) return true;
  const std::shared_ptr<const Access> access = login->Current();
  const config::UserLimits& limits = access->limits();
  const uint64_t most = limit_ == Limit::kConnections ? limits.connections : limits.subscriptions;
  if (most == 0 || counter() <= most) return true;
  Return();
  login->ReportLimited(access->user(), limit_, most);
  return false;
}

void Share::Return(uint64_t count) {
  count_ -= count;
  if (usage_ != nullptr) counter() -= count;
}

}  // namespace belfry::rights
