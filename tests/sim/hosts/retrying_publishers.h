// SPDX-License-Identifier: Apache-2.0
//
// Applications that publish with idempotency keys, and retry each UNKNOWN from a new process
// through any node. They also repeat messages that are stored, with the same content and with
// another. Two users have the same keys. MessageTruth checks that each message is stored exactly
// once.
//
// Threads: Confined to the brokers' thread.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "broker/core/batch_publisher.h"
#include "tests/sim/hosts/message_truth.h"
#include "tests/sim/prng.h"

namespace belfry::sim {

class RetryingPublishers {
 public:
  RetryingPublishers(uint64_t seed, MessageTruth& truth) : random_(seed), truth_(truth) {}

  // Adds one message of each user, with the same key.
  void Add(const std::string& topic);
  // Begins the attempts that are due, each at one of these nodes.
  void Step(std::span<core::Broker* const> brokers);
  void OnBrokerEnds(const core::Broker& broker);

  bool is_done() const { return jobs_.empty(); }
  // Retries after an UNKNOWN that found the message stored.
  size_t recovered() const { return recovered_; }

 private:
  struct Job {
    std::string topic;
    std::string user;
    std::string key;
    // Of the attempt that is under way.
    core::Broker* broker = nullptr;
    std::unique_ptr<core::BatchPublisher> attempt{};
    bool has_other_content = false;
    // Until the next attempt begins, even if this one has no result.
    size_t steps_left = 0;
    bool may_be_stored = false;
    std::optional<core::Offset> offset{};
    bool is_done = false;

    MessageTruth::Id id() const { return {user + "-" + key, 1}; }
  };

  void Attempt(Job& job, core::Broker& broker);
  void OnOutcome(Job& job, const core::PublishOutcome& outcome);
  void OnStored(Job& job, const core::PublishOutcome& outcome);
  // The process dies without the result of its attempt.
  static void Abandon(Job& job);

  Prng random_;
  MessageTruth& truth_;
  std::list<Job> jobs_;
  uint64_t keys_ = 0;
  uint64_t processes_ = 0;
  size_t recovered_ = 0;
};

}  // namespace belfry::sim
