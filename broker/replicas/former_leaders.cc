// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/former_leaders.h"

#include <utility>

namespace belfry::replicas {

void FormerLeaders::Observe(const peer::v1::Service& service) {
  const MutexLock lock(mutex_);
  for (const auto* shards : {&service.leads(), &service.leads_silently()}) {
    for (const peer::v1::LedGroup& led : *shards) {
      if (led.group() >= leaders_.size() || led.term() <= leaders_.at(led.group()).term) continue;
      leaders_.at(led.group()) = {led.term(), service.memory_store()};
    }
  }
}

void FormerLeaders::OnLeading(uint32_t shard, uint64_t term, store::TopicStore& memory) {
  const uint64_t own = memory.committed().store;
  const uint64_t commit = memory.NextSequence();
  const MutexLock lock(mutex_);
  const Leader former = std::exchange(leaders_.at(shard), {term, own});
  // A term that this node has not heard of may have had a leader.
  const bool is_known = former.term + 1 == term;
  if (is_known && (former.term == 0 || former.memory_store == own)) return;
  const uint64_t from = is_known ? former.memory_store : 0;
  std::erase_if(takeovers_, [from](const core::Takeover& one) { return one.from == from; });
  takeovers_.push_back({.store = own, .commit = commit, .from = from});
  if (takeovers_.size() <= kTakeoversMax) return;
  takeovers_.erase(takeovers_.begin());
  takeovers_.front().from = 0;
}

std::vector<core::Takeover> FormerLeaders::takeovers() const {
  const MutexLock lock(mutex_);
  return takeovers_;
}

}  // namespace belfry::replicas
