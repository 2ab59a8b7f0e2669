// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/lease_queues.h"

namespace belfry::store {
namespace {

// A waiter that gives up does not tell the broker, so all queues are cleared at this limit.
constexpr size_t kWaitersMax = 20'000;
constexpr size_t kWaitersNamed = 3;

}  // namespace

void LeaseQueues::OnRefused(core::Epoch log, std::string_view key, std::string_view holder) {
  const MutexLock lock(mutex_);
  if (waiters_ >= kWaitersMax) {
    queues_.clear();
    waiters_ = 0;
  }
  Queue& queue = queues_[{log, std::string(key)}];
  if (queue.known.contains(holder)) return;
  queue.known.insert(queue.holders.emplace_back(holder));
  ++waiters_;
}

void LeaseQueues::OnGranted(core::Epoch log, std::string_view key, std::string_view holder) {
  const MutexLock lock(mutex_);
  const auto found = queues_.find({log, std::string(key)});
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  for (; queue.known.contains(holder); --waiters_) {
    queue.known.erase(queue.holders.front());
    queue.holders.pop_front();
  }
  if (queue.holders.empty()) queues_.erase(found);
}

std::string LeaseQueues::Next(core::Epoch log, std::string_view key) const {
  std::string next;
  const MutexLock lock(mutex_);
  const auto found = queues_.find({log, std::string(key)});
  if (found == queues_.end()) return next;
  size_t named = 0;
  for (const std::string& holder : found->second.holders) {
    next.append(next.empty() ? "" : " ").append(holder);
    if (++named == kWaitersNamed) break;
  }
  return next;
}

}  // namespace belfry::store
