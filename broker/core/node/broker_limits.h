// SPDX-License-Identifier: Apache-2.0
//
// The configured limits of one broker.
//
// Threads: a value.
#pragma once

#include <chrono>
#include <cstddef>

#include "common/clock.h"
#include "common/topic/topic.h"

namespace belfry::core {

struct BrokerLimits {
  size_t payload_bytes_max = 1 << 20;
  size_t topic_bytes_max = kTopicBytesDefault;
  // Key and headers together. Receivers in other languages refuse messages over 4 MiB, so nothing
  // beside the payload may grow without bound either.
  size_t attributes_bytes_max = 32 << 10;
  // The maximum number of subscriptions per session.
  size_t subscriptions_max = 1'000'000;
  // How long a session waits for its client to reconnect, and how many sent bytes it retains for
  // the resume.
  Duration grace = std::chrono::seconds(30);
  size_t resume_window_bytes = 1 << 20;
  // The maximum number of parked sessions per reactor. Beyond it, the longest-parked session ends.
  size_t parked_max = 10'000;
  // The maximum number of tracked topics on the whole node. See TopicLedger.
  size_t topics_max = 100'000;
};

}  // namespace belfry::core
