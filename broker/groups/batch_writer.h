// SPDX-License-Identifier: Apache-2.0
//
// Stores messages of the broker itself in their logs, one batch at a time.
//
// Threads: Confined to its reactor.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/core/broker.h"

namespace belfry::groups {

class BatchWriter final : private core::AppendWaiter {
 public:
  // One outcome for each message. Comes within Write if all are refused at once.
  using Done = std::function<void(std::span<const core::PublishOutcome>)>;

  explicit BatchWriter(core::Broker& broker) : broker_(broker), waiter_(broker.AddWaiter(*this)) {}
  ~BatchWriter() override { broker_.RemoveWaiter(waiter_); }

  bool busy() const { return pending_ != 0; }
  void Write(std::vector<v1::Publish> messages, Done done);

 private:
  void OnSettled(const core::SettledAppend& settled) override;

  core::Broker& broker_;
  const uint64_t waiter_;
  std::vector<core::PublishOutcome> outcomes_;
  size_t pending_ = 0;
  Done done_;
};

}  // namespace belfry::groups
