// SPDX-License-Identifier: Apache-2.0
//
// Accepts publishes: validates, stamps and routes them. Messages of replay topics go to their logs,
// which route them once they are committed.
//
// Threads: Confined to its reactor. Ownership: waiters belong to others, and unregister themselves.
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
  // Routes as a live message a record that another node accepted for the topic's log, when the
  // topic no longer has a log.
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
  // Publishes to a mailbox, to the address of a key (client_topics.h), or to consumer groups.
  // Refuses other topics.
  PublishOutcome PublishToClient(const wire::PublishView& publish, const Publisher& publisher);
  // Validates a publish whose topic name is already known to be valid.
  ErrorCode CheckPublish(const wire::PublishView& publish, const Publisher& publisher,
                         const ReplayCatalog::Entry* topic) const;
  bool LacksMemoryFor(const wire::PublishView& publish, const ReplayCatalog::Entry* topic) const;
  size_t pending_bytes() const {
    return context_.node.pending_append_bytes.load(std::memory_order_relaxed);
  }
  bool HasManyPending(uint64_t waiter) const;
  // Makes `topic` the current topic (`last_`).
  void TurnTo(std::string_view topic);
  // Adds the current topic's new messages to the topic ledger.
  void NoteLast();
  // Counts an accepted message to the topic of the last TurnTo.
  void Count(const wire::PublishView& publish, const Publisher& publisher);
  PublishOutcome Refuse(const wire::PublishView& publish, const Publisher& publisher,
                        ErrorCode error);
  PublishOutcome Take(const wire::PublishView& publish, const Publisher& publisher,
                      uint64_t sequence);
  // Returns true if a topic that is live by this node's settings may have a log by newer settings
  // on other nodes.
  bool MayHaveLog(const wire::PublishView& publish);
  PublishOutcome TakeForLog(const wire::PublishView& publish, const Publisher& publisher,
                            uint64_t sequence, const ReplayCatalog::Entry& topic);
  PublishOutcome Gather(const wire::PublishView& publish, const Publisher& publisher,
                        uint64_t sequence, const ReplayCatalog::Entry& topic);
  Append& AppendFor(const Ref<const ReplayTopic>& topic);

  // The topic of the last publish. The next message usually has the same topic, which then need not
  // be validated and hashed again, and the ledger counts the messages together.
  struct Last {
    std::string topic{};
    uint64_t hash = 0;
    // True if the topic has been validated as one that a client may name.
    bool checked = false;
    uint32_t messages = 0;
    PublisherLedger::WatchedTopic* watched = nullptr;
  };

  struct Waiting {
    AppendWaiter* waiter = nullptr;
    size_t pending_bytes = 0;
    // Counts the refusals of the logs.
    std::shared_ptr<PublisherTally> tally{};
  };

  BrokerContext& context_;
  Router& router_;
  TopicLedger topics_;
  PublisherLedger publishers_;
  Last last_;
  CatalogCache replay_topics_;
  // The appends of the current PublishBatch, one per topic. `append_places_` has their indexes.
  std::vector<Append> appends_;
  int64_t gathered_unix_us_ = 0;
  PublisherTally* gathered_by_ = nullptr;
  absl::flat_hash_map<const ReplayTopic*, size_t> append_places_;
  absl::flat_hash_map<uint64_t, Waiting> waiters_;
  uint64_t next_waiter_ = 1;
};

}  // namespace belfry::core
