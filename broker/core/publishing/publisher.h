// SPDX-License-Identifier: Apache-2.0
//
// The publisher of a message, and the guard that authorizes it.
//
// Threads: Confined to its reactor. Ownership: none; for the length of a call.
#pragma once

#include <string_view>

#include "broker/rights/guard.h"

namespace belfry::core {

struct PublisherTally;

struct Publisher {
  // The name that is stamped into each published message.
  std::string_view principal{};
  // Null if everything is permitted.
  rights::Guard* guard = nullptr;
  // Null if the publisher is not listed for operators.
  PublisherTally* tally = nullptr;

  Publisher(std::string_view name, rights::Guard& asked, PublisherTally* counted = nullptr)
      : principal(name), guard(&asked), tally(counted) {}
  // The broker itself, which may publish everything.
  static Publisher Trusted(std::string_view name = {}) { return Publisher(name); }

  [[nodiscard]] bool MayPublish(std::string_view topic, uint64_t hash) const {
    return guard == nullptr || guard->AuthorizePublish(topic, hash);
  }
  // Charges the user's rate limits. Returns false if the message would exceed them.
  [[nodiscard]] bool MaySend(size_t bytes, const Clock& clock) const {
    return guard == nullptr || guard->TakeRate(bytes, clock);
  }

 private:
  explicit Publisher(std::string_view name) : principal(name) {}
};

}  // namespace belfry::core
