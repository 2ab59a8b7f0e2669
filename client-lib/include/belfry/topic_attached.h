// SPDX-License-Identifier: Apache-2.0
//
// What a broker made of a replay subscription's start: of all of it, and of each topic.
//
// Threads: Immutable values.
#pragma once

#include <cstdint>
#include <string>

#include "belfry/position.h"

namespace belfry {

// How a subscription, or one of its topics, has started.
enum class Verdict {
  // A first start.
  kNew,
  // It goes on exactly where it was.
  kResumed,
  // It goes on, but retention had removed what was next: a Gap says what.
  kGapped,
  // The log was replaced by a new one, which is read from its beginning: a Gap says so.
  kReset,
};

// "new", "resumed", …: stable, for logs and JSON.
constexpr const char* ToString(Verdict verdict) {
  switch (verdict) {
    case Verdict::kNew:
      return "new";
    case Verdict::kResumed:
      return "resumed";
    case Verdict::kGapped:
      return "gapped";
    case Verdict::kReset:
      return "reset";
  }
  return "unknown";
}

// A replay subscription has found a topic; its messages follow.
struct TopicAttached {
  // The name of the topic.
  std::string topic{};
  // How reading this topic starts.
  Verdict verdict = Verdict::kNew;
  // The first message that will come.
  Position next{};
  // The oldest offset that the log has now.
  uint64_t floor = 0;
  // The offset that the next message of the log will get.
  uint64_t head = 0;
};

}  // namespace belfry
