// SPDX-License-Identifier: Apache-2.0
//
// Takes messages in: checks and stamps them, and sends them where they are wanted; those of replay
// topics go to their logs, which hand them on once they are committed.
//
// Threads: Confined to its reactor. Ownership: waiters belong to others, and take themselves out.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/node/broker_context.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/publishing/catalog_cache.h"
#include "broker/core/publishing/publish.h"
#include "broker/core/publishing/publisher.h"
#include "broker/core/publishing/publisher_ledger.h"
#include "broker/core/publishing/topic_ledger.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/routing/router.h"
#include "common/ref_counted.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class Ingress {
 public:
  Ingress(BrokerContext& context, Router& router)
      : context_(context),
        router_(router),
        topics_(context.node.topics_tracked, context.limits.topics_max, context.now()),
        publishers_(context.now()) {}

  // See Broker.
  PublishOutcome Publish(const wire::PublishView& publish, const Publisher& publisher,
                         uint64_t sequence = 0);
  PublishOutcome PublishNamed(const wire::PublishView& publish, const Publisher& publisher,
                              uint64_t sequence = 0);
  void PublishInternal(std::string_view topic, std::string_view payload);
  // A message that another node has taken in for the topic's log, which it has no more.
  PublishOutcome PassOn(const Record& record);
  void SendAppends(uint64_t waiter, std::string_view producer_id, uint64_t tenure = 0,
                   bool may_be_resent = false, uint64_t abandoned_through = 0);
  bool has_appends() const { return !appends_.empty(); }
  uint64_t AddWaiter(AppendWaiter& waiter);
  void RemoveWaiter(uint64_t waiter) { waiters_.erase(waiter); }
  void OnSettled(const SettledAppend& settled);
  // See Broker.
  bool IsBacklogged(uint64_t waiter) const {
    return pending_bytes() > context_.pools.pending_appends && HasManyPending(waiter);
  }

  const TopicLedger& topics() {
    NoteLast();
    return topics_;
  }
  void Tick(Instant now) {
    NoteLast();
    topics_.Tick(now);
    replay_topics_.Tick(now);
    publishers_.Tick(now);
    last_.watched = publishers_.Watched(last_.topic);
  }
  const PublisherLedger& publishers() const { return publishers_; }
  std::shared_ptr<PublisherTally> OpenTally(PublisherName name) {
    return publishers_.Open(std::move(name), context_.now());
  }
  const PublisherLedger::WatchedTopic& WatchPublishers(std::string_view topic);

 private:
  bool IsTopic(std::string_view topic) const {
    return topic.size() <= context_.limits.topic_bytes_max && IsDoorTopic(topic);
  }
  // To a mailbox, to the address of a key (client_topics.h), or to groups. Other topics are
  // refused.
  PublishOutcome PublishToClient(const wire::PublishView& publish, const Publisher& publisher);
  // Of one whose topic is one.
  ErrorCode CheckPublish(const wire::PublishView& publish, const Publisher& publisher,
                         const ReplayCatalog::Entry* topic) const;
  bool LacksMemoryFor(const wire::PublishView& publish, const ReplayCatalog::Entry* topic) const;
  size_t pending_bytes() const {
    return context_.node.pending_append_bytes.load(std::memory_order_relaxed);
  }
  bool HasManyPending(uint64_t waiter) const;
  // The next message is of this topic.
  void TurnTo(std::string_view topic);
  // Tells the ledger of what has come since.
  void NoteLast();
  // Counts an accepted message to the topic of the last TurnTo.
  void Count(const wire::PublishView& publish, const Publisher& publisher);
  PublishOutcome Refuse(const wire::PublishView& publish, const Publisher& publisher,
                        ErrorCode error);
  PublishOutcome Take(const wire::PublishView& publish, const Publisher& publisher,
                      uint64_t sequence);
  // Of a message that is live by this node's settings: other nodes may know better.
  bool MayHaveLog(const wire::PublishView& publish);
  PublishOutcome TakeForLog(const wire::PublishView& publish, const Publisher& publisher,
                            uint64_t sequence, const ReplayCatalog::Entry& topic);
  PublishOutcome Gather(const wire::PublishView& publish, const Publisher& publisher,
                        uint64_t sequence, const ReplayCatalog::Entry& topic);
  Append& AppendFor(const Ref<const ReplayTopic>& topic);

  // The topic published to last. Mostly the next message is for it, too: then it need not be
  // checked and hashed again, and the ledger takes them together.
  struct Last {
    std::string topic{};
    uint64_t hash = 0;
    // It was a client that named it, and it may.
    bool checked = false;
    uint32_t messages = 0;
    PublisherLedger::WatchedTopic* watched = nullptr;
  };

  struct Waiting {
    AppendWaiter* waiter = nullptr;
    size_t pending_bytes = 0;
    // Gets the refusals of the logs.
    std::shared_ptr<PublisherTally> tally{};
  };

  BrokerContext& context_;
  Router& router_;
  TopicLedger topics_;
  PublisherLedger publishers_;
  Last last_;
  CatalogCache replay_topics_;
  // Of the PublishBatch that is being taken in: one for each topic, and where.
  std::vector<Append> appends_;
  int64_t gathered_unix_us_ = 0;
  PublisherTally* gathered_by_ = nullptr;
  absl::flat_hash_map<const ReplayTopic*, size_t> append_places_;
  absl::flat_hash_map<uint64_t, Waiting> waiters_;
  uint64_t next_waiter_ = 1;
};

}  // namespace belfry::core
