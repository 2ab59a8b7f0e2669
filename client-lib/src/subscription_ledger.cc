// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/subscription_ledger.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client-lib/src/frames.h"
#include "common/check.h"

namespace belfry::client {
namespace {

// The tags, lengths, id, kind and policy around a filter's text, at most.
constexpr size_t kSubscribeOverheadBytes = 32;
constexpr size_t kRemovalBytes = 5;
constexpr size_t kKeyOverheadBytes = 6;
// Fewer removed ones are not worth a pass over the queue.
constexpr size_t kStaleMin = 64;

v1::FilterKind ToWire(TopicFilter::Kind kind) {
  switch (kind) {
    case TopicFilter::Kind::kLiteral:
      return v1::FILTER_KIND_LITERAL;
    case TopicFilter::Kind::kWildcard:
      return v1::FILTER_KIND_WILDCARD;
    case TopicFilter::Kind::kGlob:
      return v1::FILTER_KIND_GLOB;
  }
  return v1::FILTER_KIND_LITERAL;
}

// As little as a broker can be configured to read.
constexpr size_t kFrameBytesLeast = 64 << 10;

v1::OverflowPolicy ToWire(OverflowPolicy policy) {
  switch (policy) {
    case OverflowPolicy::kDropOldest:
      return v1::OVERFLOW_POLICY_DROP_OLDEST;
    case OverflowPolicy::kDropNewest:
      return v1::OVERFLOW_POLICY_DROP_NEWEST;
    case OverflowPolicy::kConflate:
      return v1::OVERFLOW_POLICY_CONFLATE;
    case OverflowPolicy::kDisconnect:
      return v1::OVERFLOW_POLICY_DISCONNECT;
  }
  return v1::OVERFLOW_POLICY_DROP_OLDEST;
}

}  // namespace

void SubscriptionLedger::Add(uint32_t id, TopicFilter filter, OverflowPolicy overflow,
                             StartCall start) {
  const bool inserted =
      wanted_.try_emplace(id, Wanted{std::move(filter), overflow, std::move(start), Stage::kUnsent})
          .second;
  BELFRY_CHECK(inserted);
  unsent_.push_back(id);
}

bool SubscriptionLedger::Remove(uint32_t id) {
  auto found = wanted_.find(id);
  if (found == wanted_.end()) return false;
  const Wanted& wanted = found->second;
  if (wanted.told()) unsent_removals_.push_back(id);
  if (wanted.to_be_sent()) ++unsent_stale_;
  wanted_.erase(found);
  key_changes_.erase(id);
  CompactUnsent();
  return true;
}

void SubscriptionLedger::ChangeKey(uint32_t id, std::string key, bool selects) {
  const auto found = wanted_.find(id);
  if (found == wanted_.end() || !found->second.told()) return;
  found->second.changes_keys = true;
  key_changes_[id].selects.insert_or_assign(std::move(key), selects);
}

void SubscriptionLedger::CompactUnsent() {
  if (unsent_stale_ < kStaleMin || unsent_stale_ * 2 < unsent_.size()) return;
  std::erase_if(unsent_, [this](uint32_t id) {
    const auto found = wanted_.find(id);
    return found == wanted_.end() || !found->second.to_be_sent();
  });
  unsent_stale_ = 0;
}

void SubscriptionLedger::Clear() {
  wanted_.clear();
  key_changes_.clear();
  unsent_.clear();
  unsent_stale_ = 0;
  refused_.clear();
  unsent_removals_.clear();
  unanswered_removals_.clear();
}

bool SubscriptionLedger::OnResult(const v1::SubscribeResult& result) {
  if (result.verdict() == v1::VERDICT_REMOVED) {
    unanswered_removals_.erase(result.id());
    return false;
  }
  auto found = wanted_.find(result.id());
  if (found == wanted_.end()) return false;
  const Stage stage = found->second.stage;
  const bool refused = result.verdict() == v1::VERDICT_REFUSED;
  if (stage == Stage::kConfirmed && refused) {
    // Withdrawn. To make it again later would hide what it misses meanwhile.
    wanted_.erase(found);
    return true;
  }
  if (stage != Stage::kSent && stage != Stage::kAgain) return false;
  // The answer from before a break: not to be sent again after all.
  if (stage == Stage::kAgain) ++unsent_stale_;
  if (!refused) {
    found->second.stage = Stage::kConfirmed;
  } else if (result.error().retryable()) {
    found->second.stage = Stage::kRefused;
    refused_.push_back(result.id());
    return false;
  } else {
    wanted_.erase(found);
  }
  return true;
}

void SubscriptionLedger::TryAgain() {
  for (const uint32_t id : std::exchange(refused_, {})) {
    const auto found = wanted_.find(id);
    if (found == wanted_.end()) continue;
    found->second.stage = Stage::kUnsent;
    unsent_.push_back(id);
  }
}

void SubscriptionLedger::OnNewSession() {
  unsent_removals_.clear();
  unanswered_removals_.clear();
  refused_.clear();
  key_changes_.clear();
  for (auto& [id, wanted] : wanted_) wanted.stage = Stage::kUnsent;
  QueueAll();
}

void SubscriptionLedger::OnResumedSession() {
  unsent_removals_.insert(unsent_removals_.begin(), unanswered_removals_.begin(),
                          unanswered_removals_.end());
  unanswered_removals_.clear();
  for (auto& [id, wanted] : wanted_) {
    if (wanted.stage == Stage::kSent) wanted.stage = Stage::kAgain;
    if (wanted.changes_keys) key_changes_[id].needs_all = true;
  }
  QueueAll();
}

void SubscriptionLedger::QueueAll() {
  unsent_.clear();
  unsent_stale_ = 0;
  for (const auto& [id, wanted] : wanted_) {
    if (wanted.to_be_sent()) unsent_.push_back(id);
  }
  std::sort(unsent_.begin(), unsent_.end());
}

std::optional<OutFrame> SubscriptionLedger::NextFrame(size_t frame_bytes_max, size_t broker_reads,
                                                      std::vector<uint32_t>* too_large) {
  std::optional<OutFrame> frame;
  while (!frame && HasWork()) {
    if (!unsent_removals_.empty()) return NextRemovals(frame_bytes_max);
    frame = unsent_.empty() ? NextKeyChanges(frame_bytes_max, broker_reads, too_large)
                            : NextSubscribes(frame_bytes_max, broker_reads, too_large);
  }
  return frame;
}

void SubscriptionLedger::Describe(uint32_t id, const Wanted& wanted, v1::Subscribe& subscribe) {
  subscribe.set_id(id);
  subscribe.mutable_filter()->set_kind(ToWire(wanted.filter.kind));
  subscribe.mutable_filter()->set_text(wanted.filter.text);
  subscribe.set_overflow(ToWire(wanted.overflow));
}

std::optional<OutFrame> SubscriptionLedger::NextKeyChanges(size_t frame_bytes_max,
                                                           size_t broker_reads,
                                                           std::vector<uint32_t>* too_large) {
  const uint32_t id = key_changes_.begin()->first;
  KeyChanges& changes = key_changes_.begin()->second;
  const auto found = wanted_.find(id);
  if (found == wanted_.end() || !found->second.told()) {
    key_changes_.erase(id);
    return std::nullopt;
  }
  const Wanted& wanted = found->second;
  v1::ClientFrame frame;
  v1::Subscribe& subscribe = *frame.mutable_subscribe()->add_subscriptions();
  // If the broker refuses the first Subscribe, this one may create the subscription.
  if (std::exchange(changes.needs_all, false) || wanted.stage != Stage::kConfirmed) {
    subscribe = wanted.start();
    std::erase_if(changes.selects, [](const auto& change) { return change.second; });
  } else {
    subscribe.mutable_start()->set_now(true);
  }
  Describe(id, wanted, subscribe);
  size_t bytes = kSubscribeOverheadBytes + subscribe.ByteSizeLong();
  for (bool is_first = true; !changes.selects.empty(); is_first = false) {
    const size_t size = kKeyOverheadBytes + changes.selects.begin()->first.size();
    if (!is_first && bytes + size > frame_bytes_max) break;
    bytes += size;
    auto change = changes.selects.extract(changes.selects.begin());
    *(change.mapped() ? subscribe.add_keys() : subscribe.add_without_keys()) =
        std::move(change.key());
  }
  if (changes.selects.empty()) key_changes_.erase(id);
  if (bytes <= std::max(broker_reads, kFrameBytesLeast)) return Encode(frame);
  too_large->push_back(id);
  Remove(id);
  return std::nullopt;
}

OutFrame SubscriptionLedger::NextRemovals(size_t frame_bytes_max) {
  v1::ClientFrame frame;
  v1::UnsubscribeBatch* batch = frame.mutable_unsubscribe();
  size_t bytes = 0;
  do {
    const uint32_t id = unsent_removals_.front();
    unsent_removals_.pop_front();
    unanswered_removals_.insert(id);
    batch->add_ids(id);
    bytes += kRemovalBytes;
  } while (!unsent_removals_.empty() && bytes + kRemovalBytes <= frame_bytes_max);
  return Encode(frame);
}

std::optional<OutFrame> SubscriptionLedger::NextSubscribes(size_t frame_bytes_max,
                                                           size_t broker_reads,
                                                           std::vector<uint32_t>* too_large) {
  v1::ClientFrame frame;
  v1::SubscribeBatch* batch = frame.mutable_subscribe();
  size_t bytes = 0;
  while (!unsent_.empty()) {
    auto found = wanted_.find(unsent_.front());
    if (found != wanted_.end() && found->second.to_be_sent()) {
      Wanted& wanted = found->second;
      v1::Subscribe start;
      if (wanted.start) start = wanted.start();
      const size_t size = kSubscribeOverheadBytes + wanted.filter.text.size() +
                          (wanted.start ? kSubscribeOverheadBytes + start.ByteSizeLong() : 0);
      if (bytes > 0 && bytes + size > frame_bytes_max) break;
      // Positions and keys can grow beyond any frame; a filter alone is small, and a broker that tells of
      // less is not believed.
      if (wanted.start && size > std::max(broker_reads, kFrameBytesLeast)) {
        too_large->push_back(found->first);
        wanted_.erase(found);
        unsent_.pop_front();
        continue;
      }
      bytes += size;
      v1::Subscribe* subscribe = batch->add_subscriptions();
      subscribe->Swap(&start);
      Describe(found->first, wanted, *subscribe);
      wanted.stage = Stage::kSent;
    } else {
      --unsent_stale_;
    }
    unsent_.pop_front();
  }
  if (bytes == 0) return std::nullopt;
  return Encode(frame);
}

}  // namespace belfry::client
