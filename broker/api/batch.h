// SPDX-License-Identifier: Apache-2.0
//
// Publishes the messages of one request on behalf of a Caller, logs traced ones, and reports all
// publish results together once the last log has answered. Call Add for each message, then Send, in
// the same reactor turn.
//
// Threads: Confined to the caller's reactor. Ownership: as core::BatchPublisher.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string>
#include <utility>

#include "broker/api/caller.h"
#include "broker/core/batch_publisher.h"

namespace belfry::api {

class Batch {
 public:
  explicit Batch(Caller& caller, std::string producer_id = {}, uint64_t first_sequence = 0)
      : caller_(caller), publisher_(caller.broker(), std::move(producer_id), first_sequence) {}

  void Add(const wire::PublishView& publish);
  // See core::BatchPublisher.
  void Send(core::BatchPublisher::Done done) { publisher_.Send(std::move(done)); }
  bool busy() const { return publisher_.busy(); }
  // Explains why a message of this batch was refused.
  std::string TextOf(const core::PublishOutcome& outcome) const;

 private:
  Caller& caller_;
  core::BatchPublisher publisher_;
  // The topic of each message that was denied permission, by sequence number.
  absl::flat_hash_map<uint64_t, std::string> denied_;
};

}  // namespace belfry::api
