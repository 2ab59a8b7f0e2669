// SPDX-License-Identifier: Apache-2.0
//
// The local side of subscriptions: which of this process's subscriptions a message is for. All with
// the same filter and policy share one subscription at the broker: made for the first, ended with
// the last.
// The broker sends a message once for a lane, so it is matched again here.
//
// A replay subscription shares nothing: it has a subscription and a lane of its own, whose messages
// are all for it. What its wildcard or glob matches beside, live topics, comes in the live lane of
// its policy, and is matched here like the others'.
//
// Threads: Thread-safe (leaf lock; queues are filled after it is released). Deliver, OnGap and
// OnResult are called by the connection's reader alone, which keeps their order. Ownership: shares
// LocalSubscriptions with their Subscription objects.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "belfry/message.h"
#include "belfry/v1/broker.pb.h"
#include "client-lib/src/local_subscription.h"
#include "client-lib/src/record.h"
#include "common/mutex.h"
#include "common/topic/filter_index.h"

namespace belfry::client {

class FanoutTable {
 public:
  // The broker subscription to make, if this is the first with its filter and policy. `closed` is
  // set if the table takes no more.
  std::optional<uint32_t> Add(const std::shared_ptr<LocalSubscription>& local, bool* closed);
  // The broker subscription to end, if this was the last with its filter and policy.
  std::optional<uint32_t> Remove(const std::shared_ptr<LocalSubscription>& local);
  // Empties the table for good; all subscriptions fall silent.
  void Close();

  // The replay subscription that found no room for it, whose lane must be given up; or null.
  [[nodiscard]] std::shared_ptr<LocalSubscription> Deliver(
      const std::shared_ptr<const DeliverBatch>& batch);
  // The same.
  [[nodiscard]] std::shared_ptr<LocalSubscription> OnAttached(uint32_t lane,
                                                              TopicAttached attached);
  void OnPassed(uint32_t lane, std::string_view topic, const Position& next);
  void OnValuesSent(uint32_t lane, TopicAttached sent);
  void OnLaneNews(const v1::TopicAttached& news);
  // A replay subscription's lane is given up: what still comes in it is passed over. Nothing if it
  // has left the table.
  struct Ids {
    uint32_t ended = 0;
    uint32_t next = 0;
  };
  std::optional<Ids> GiveUpLane(const std::shared_ptr<LocalSubscription>& local);
  // 0: it is not in the table.
  uint32_t IdOf(const std::shared_ptr<LocalSubscription>& local) const;
  // With topics: to the subscriptions that match them. Without: to all of the lane.
  // `named`: v1::Gap::subscriptions.
  void OnGap(uint32_t lane, const Gap& gap, const std::vector<uint32_t>& named = {});
  void OnResult(const v1::SubscribeResult& result);
  // Refuses all subscriptions of that policy; returns those to end at the broker.
  std::vector<uint32_t> RefuseAll(OverflowPolicy policy, const Error& error);
  void Refuse(uint32_t id, const Error& error);
  // The session broke: whoever comes now is confirmed by the next one. That one either goes on
  // where the last one was, or is new, and then nothing is confirmed until it says so.
  void OnBreak();
  void OnSession(bool resumed);

  std::vector<std::shared_ptr<LocalSubscription>> All() const;
  size_t local_size() const;
  size_t broker_size() const;

 private:
  using Locals = std::vector<std::shared_ptr<LocalSubscription>>;
  struct Entry {
    uint32_t id = 0;
    uint32_t lane = 0;
    bool confirmed = false;
    // Of one replay subscription alone.
    bool replay = false;
    // A loss told before this filter's confirmation in the new session; delivered with it, because
    // what is lost until then is part of it.
    std::optional<Gap> pending_gap;
    Locals locals;
  };
  using Entries = std::unordered_map<uint32_t, std::unique_ptr<Entry>>;
  using Patterns = FilterIndex<std::vector<Entry*>>;
  struct Group {
    std::shared_ptr<LocalSubscription> local;
    std::vector<TopicRun> runs;
  };
  struct Notice {
    std::shared_ptr<LocalSubscription> local;
    bool confirm = false;
    std::optional<Gap> gap;
  };

  // Matches records from `begin` until enough are gathered; returns where to go on.
  size_t MatchSome(const DeliverBatch& batch, size_t begin);
  void Gather(Entry& entry, TopicRun run, size_t* gathered) BELFRY_REQUIRES(mutex_);
  void PushGroups(const std::shared_ptr<const DeliverBatch>& batch);
  // All of an entry leave the table at once, and are added to *out.
  void TakeOut(Entries::iterator entry, Locals* out) BELFRY_REQUIRES(mutex_);
  FilterIndex<Entry*>& IndexOf(const LocalSubscription& local) BELFRY_REQUIRES(mutex_) {
    return Made(indices_[static_cast<size_t>(local.overflow())]);
  }
  Patterns& PatternsOf(const LocalSubscription& local) BELFRY_REQUIRES(mutex_) {
    return Made(patterns_[static_cast<size_t>(local.overflow())]);
  }
  template <class Index>
  static Index& Made(std::unique_ptr<Index>& index) {
    if (index == nullptr) index = std::make_unique<Index>();
    return *index;
  }
  // The slot for a shared entry, or a new one of its own.
  Entry* FindOrMake(const LocalSubscription& local, bool* inserted) BELFRY_REQUIRES(mutex_);
  // From the indices and lanes; the entry itself stays.
  void Unindex(Entry& entry) BELFRY_REQUIRES(mutex_);
  void LeaveLane(Entry& entry) BELFRY_REQUIRES(mutex_);
  std::shared_ptr<LocalSubscription> ReplayInLane(uint32_t lane) const BELFRY_EXCLUDES(mutex_);
  // Those whose messages travel in that lane. `live`: the topic is no replay topic.
  template <class Visit>
  void MatchInLane(std::string_view topic, uint32_t lane, bool live, Visit visit)
      BELFRY_REQUIRES(mutex_);
  void ConfirmNew(Entry& entry, std::vector<Notice>* notices) BELFRY_REQUIRES(mutex_);
  static bool MissesNothing(const Entry& entry, const Gap& gap);
  void GapFor(Entry& entry, const Gap& gap, std::vector<Notice>* notices) BELFRY_REQUIRES(mutex_);
  static void Tell(std::vector<Notice>& notices);

  // Of the connection's reader, and kept for their memory. The first `groups_used_` are filled.
  std::vector<Group> groups_;
  size_t groups_used_ = 0;
  std::vector<Entry*> matched_;

  mutable Mutex mutex_;
  // One for each policy that was used. Most clients use one.
  std::array<std::unique_ptr<FilterIndex<Entry*>>, 4> indices_ BELFRY_GUARDED_BY(mutex_);
  // Of replay subscriptions, for topics that are live or become it; one for each policy, which is
  // their live lane.
  std::array<std::unique_ptr<Patterns>, 4> patterns_ BELFRY_GUARDED_BY(mutex_);
  std::unordered_map<uint32_t, Entry*> replay_lanes_ BELFRY_GUARDED_BY(mutex_);
  Entries entries_ BELFRY_GUARDED_BY(mutex_);
  uint32_t last_id_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint64_t last_batch_ BELFRY_GUARDED_BY(mutex_) = 0;
  size_t local_size_ BELFRY_GUARDED_BY(mutex_) = 0;
  // Counts sessions; a resumed one is the same.
  uint64_t session_ BELFRY_GUARDED_BY(mutex_) = 0;
  bool broken_ BELFRY_GUARDED_BY(mutex_) = false;
  bool closed_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
