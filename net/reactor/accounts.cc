// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/accounts.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::reactor {

uint64_t Accounts::Holding::rank() const {
  // Each second of a stall adds the account's size to the rank once more, up to this limit.
  constexpr Duration kCountedMax = std::chrono::seconds(10);
  const Duration weight = std::chrono::seconds(1) + std::min(stalled, kCountedMax);
  return bytes * static_cast<uint64_t>(weight / std::chrono::milliseconds(100));
}

void Accounts::Add(Account& account) {
  account.slot_ = accounts_.size();
  accounts_.push_back(&account);
}

void Accounts::Remove(Account& account) {
  accounts_.back()->slot_ = account.slot_;
  accounts_[account.slot_] = accounts_.back();
  accounts_.pop_back();
}

size_t Accounts::held_bytes() const {
  size_t bytes = 0;
  for (const Account* const account : accounts_) bytes += account->held_bytes();
  return bytes;
}

std::vector<Accounts::Holding> Accounts::Survey(Instant now) {
  // Stalls are tracked only across closely spaced surveys, because an account may have made
  // progress during a longer gap.
  const bool follows = now - std::exchange(surveyed_at_, now) <= std::chrono::seconds(2);
  std::vector<Holding> holdings;
  for (Account* const account : accounts_) {
    const size_t bytes = account->held_bytes();
    const size_t before = std::exchange(account->surveyed_bytes_, bytes);
    if (bytes < kSmallBytes) continue;
    if (!follows || before < kSmallBytes || bytes < before) account->stalled_since_ = now;
    holdings.push_back({account, bytes, now - account->stalled_since_});
  }
  return holdings;
}

void Accounts::Evict(std::vector<Holding> holdings, size_t bytes,
                     const std::function<void(const Holding&)>& announce) {
  std::ranges::make_heap(holdings, {}, &Holding::rank);
  for (size_t freed = 0; freed < bytes && !holdings.empty();) {
    std::ranges::pop_heap(holdings, {}, &Holding::rank);
    Holding& largest = holdings.back();
    announce(largest);
    const size_t left = largest.account->Evict();
    const bool has_freed = left < largest.bytes;
    if (has_freed) freed += largest.bytes - left;
    if (has_freed && left >= kSmallBytes) {
      largest.bytes = left;
      std::ranges::push_heap(holdings, {}, &Holding::rank);
    } else {
      holdings.pop_back();
    }
  }
}

}  // namespace belfry::reactor
