// SPDX-License-Identifier: Apache-2.0
//
// The messages of one request: published as their caller, traced, and answered together when the
// last log has answered. Add each, then Send in the same turn.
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
  // Why a message of this batch was refused.
  std::string TextOf(const core::PublishOutcome& outcome) const;

 private:
  Caller& caller_;
  core::BatchPublisher publisher_;
  // By sequence: the topics that the user may not publish to.
  absl::flat_hash_map<uint64_t, std::string> denied_;
};

}  // namespace belfry::api
