// SPDX-License-Identifier: Apache-2.0
//
// The broker's side of subscriptions: which this client wants, and how far the current session
// knows of it. After a break everything is told anew, in frames of thousands.
//
//   Add -> unsent -> (NextFrame) sent -> (OnResult) confirmed, or refused for good and forgotten
//            ^-------- (TryAgain) refused for now <-'
//   Remove -> unsent removal -> (NextFrame) unanswered -> (OnResult REMOVED) gone
//
// Threads: Confined to the holder of ClientCore's mutex.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "belfry/overflow_policy.h"
#include "belfry/topic_filter.h"
#include "belfry/v1/broker.pb.h"
#include "client-lib/src/transport.h"

namespace belfry::client {

class SubscriptionLedger {
 public:
  // The start, and the keys if there are any. Called each time that the subscription is sent: a
  // replay subscription continues where it is then.
  using StartCall = std::function<v1::Subscribe()>;

  // Ids are the caller's and never used twice. No `start`: live.
  void Add(uint32_t id, TopicFilter filter, OverflowPolicy overflow = OverflowPolicy::kDropOldest,
           StartCall start = nullptr);
  // False: it has no such subscription.
  bool Remove(uint32_t id);
  // Adds a key to those that the subscription selects, or removes one. Its StartCall has the change
  // already. The broker gets it before any later publish.
  void ChangeKey(uint32_t id, std::string key, bool selects);
  void Clear();

  // True if the result is news about a subscription that is still wanted. One that is refused is
  // forgotten, but for those that may be taken later (Error.retryable): they are no news yet. The
  // broker may also withdraw what it has confirmed.
  bool OnResult(const v1::SubscribeResult& result);
  // Some were refused for now.
  bool to_try_again() const { return !refused_.empty(); }
  void TryAgain();
  // Nothing of what was told before counts.
  void OnNewSession();
  // What was answered counts; the rest is told again, which is harmless.
  void OnResumedSession();

  bool HasWork() const { return !unsent_.empty() || !unsent_removals_.empty() || !key_changes_.empty(); }
  // A SubscribeBatch or an UnsubscribeBatch of at most about `frame_bytes_max`; one subscription
  // alone may take all that the broker reads. What is larger even so is forgotten and added to
  // *too_large.
  std::optional<OutFrame> NextFrame(size_t frame_bytes_max, size_t broker_reads,
                                    std::vector<uint32_t>* too_large);

  size_t size() const { return wanted_.size(); }
  // What waits to be told, with what it remembers in vain.
  size_t queued() const { return unsent_.size() + unsent_removals_.size(); }

 private:
  // kAgain: sent before a break, and since the resume neither answered nor sent again. kRefused:
  // for now.
  enum class Stage : uint8_t { kUnsent, kAgain, kSent, kConfirmed, kRefused };
  struct Wanted {
    TopicFilter filter;
    OverflowPolicy overflow = OverflowPolicy::kDropOldest;
    StartCall start = nullptr;
    Stage stage = Stage::kUnsent;
    bool changes_keys = false;

    bool to_be_sent() const { return stage == Stage::kUnsent || stage == Stage::kAgain; }
    // The broker may have it.
    bool told() const { return stage != Stage::kUnsent && stage != Stage::kRefused; }
  };

  struct KeyChanges {
    std::map<std::string, bool> selects;
    // Earlier changes may be lost.
    bool needs_all = false;
  };

  static void Describe(uint32_t id, const Wanted& wanted, v1::Subscribe& subscribe);
  OutFrame NextRemovals(size_t frame_bytes_max);
  // Empty if all that was queued has been removed since.
  std::optional<OutFrame> NextSubscribes(size_t frame_bytes_max, size_t broker_reads,
                                         std::vector<uint32_t>* too_large);
  // Empty if the first of `key_changes_` needs no frame.
  std::optional<OutFrame> NextKeyChanges(size_t frame_bytes_max, size_t broker_reads,
                                         std::vector<uint32_t>* too_large);
  // Queues what is to be sent.
  void QueueAll();
  // Without this, subscriptions that come and go while nothing is written would pile up.
  void CompactUnsent();

  std::unordered_map<uint32_t, Wanted> wanted_;
  // In the order of ids; holds `unsent_stale_` that were removed or answered since, never much more
  // than half.
  std::deque<uint32_t> unsent_;
  size_t unsent_stale_ = 0;
  // Refused for now; some may have been removed since.
  std::vector<uint32_t> refused_;
  std::map<uint32_t, KeyChanges> key_changes_;
  std::deque<uint32_t> unsent_removals_;
  std::unordered_set<uint32_t> unanswered_removals_;
};

}  // namespace belfry::client
