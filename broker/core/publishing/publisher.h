// SPDX-License-Identifier: Apache-2.0
//
// Who publishes a message, and who says whether they may.
//
// Threads: Confined to its reactor. Ownership: none; for the length of a call.
#pragma once

#include <string_view>

#include "broker/rights/guard.h"

namespace belfry::core {

struct PublisherTally;

struct Publisher {
  // Stamped into what is published.
  std::string_view principal{};
  // Null: everything is permitted.
  rights::Guard* guard = nullptr;
  // Null: operators do not see this publisher.
  PublisherTally* tally = nullptr;

  Publisher(std::string_view name, rights::Guard& asked, PublisherTally* counted = nullptr)
      : principal(name), guard(&asked), tally(counted) {}
  // The broker itself, which may publish everything.
  static Publisher Trusted(std::string_view name = {}) { return Publisher(name); }

  [[nodiscard]] bool MayPublish(std::string_view topic, uint64_t hash) const {
    return guard == nullptr || guard->AuthorizePublish(topic, hash);
  }
  // It has not sent as much as it may in a second.
  [[nodiscard]] bool MaySend(size_t bytes, const Clock& clock) const {
    return guard == nullptr || guard->TakeRate(bytes, clock);
  }

 private:
  explicit Publisher(std::string_view name) : principal(name) {}
};

}  // namespace belfry::core
