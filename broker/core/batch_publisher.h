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
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/publishing/append_waiter.h"

namespace belfry::core {

class BatchPublisher final : private AppendWaiter {
 public:
  // One outcome for each message, in their order.
  using Done = std::function<void(std::span<const PublishOutcome>)>;

  explicit BatchPublisher(Broker& broker) : broker_(broker) {}
  BatchPublisher(const BatchPublisher&) = delete;
  BatchPublisher& operator=(const BatchPublisher&) = delete;
  ~BatchPublisher() override;

  // As Broker::Publish and Broker::PublishNamed.
  ErrorCode Add(const wire::PublishView& publish, const Publisher& publisher);
  ErrorCode AddNamed(const wire::PublishView& publish, const Publisher& publisher);
  // Calls `done` before it returns if no message waits for a log.
  void Send(Done done);
  // Some outcomes are still to come.
  bool busy() const { return pending_ != 0; }

 private:
  ErrorCode Collect(const PublishOutcome& outcome);
  void OnSettled(const SettledAppend& settled) override;

  Broker& broker_;
  // 0: no batch has waited for a log yet.
  uint64_t waiter_ = 0;
  std::vector<PublishOutcome> outcomes_;
  size_t pending_ = 0;
  Done done_;
};

}  // namespace belfry::core
