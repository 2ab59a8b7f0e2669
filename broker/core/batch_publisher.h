// SPDX-License-Identifier: Apache-2.0
//
// Publishes a batch of messages without a session, and collects their outcomes. One batch at a
// time: Add each message, then Send in the same turn.
//
// Threads: Confined to its broker's reactor. Ownership: may be destroyed while outcomes are
// pending, and from within `Done`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/publishing/append_waiter.h"

namespace belfry::core {

class BatchPublisher final : private AppendWaiter {
 public:
  // One outcome for each message, in their order.
  using Done = std::function<void(std::span<const PublishOutcome>)>;

  // With a `producer_id`, a log deduplicates the messages by sequence number.
  explicit BatchPublisher(Broker& broker, std::string producer_id = {}, uint64_t first_sequence = 0)
      : broker_(broker), producer_id_(std::move(producer_id)), first_sequence_(first_sequence) {}
  BatchPublisher(const BatchPublisher&) = delete;
  BatchPublisher& operator=(const BatchPublisher&) = delete;
  ~BatchPublisher() override;

  // See Broker::Publish and Broker::PublishNamed.
  const PublishOutcome& Add(const wire::PublishView& publish, const Publisher& publisher);
  const PublishOutcome& AddNamed(const wire::PublishView& publish, const Publisher& publisher);
  // Calls `done` before it returns if no message waits for a log. `tenure`: see Append.
  void Send(Done done, uint64_t tenure = 0);
  // Returns true while outcomes are pending.
  bool busy() const { return pending_ != 0; }

 private:
  uint64_t next_sequence() const { return first_sequence_ + outcomes_.size(); }
  const PublishOutcome& Collect(PublishOutcome outcome);
  void OnSettled(const SettledAppend& settled) override;

  Broker& broker_;
  const std::string producer_id_;
  const uint64_t first_sequence_;
  // 0 until a batch has waited for a log.
  uint64_t waiter_ = 0;
  std::vector<PublishOutcome> outcomes_;
  size_t pending_ = 0;
  Done done_;
};

}  // namespace belfry::core
