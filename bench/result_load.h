// SPDX-License-Identifier: Apache-2.0
//
// One client publishes to a topic without subscribers, and waits for each result. NATS has no
// result, so its client waits for the answer to a PING.
//
// Threads: Confined to the main thread. Fails: by ending the process.
#pragma once

#include <cstddef>
#include <string>

#include "common/clock.h"

namespace belfry::bench {

struct ResultLoad {
  std::string system;
  std::string server;
  size_t payload_bytes = 0;
  Duration warmup{};
  Duration measured{};
  // Belfry: Publish(...).get() instead of PublishAndWait, which a library before 0.5 lacks.
  bool future = false;
};

// JSON.
std::string RunResultLoad(const ResultLoad& load);

}  // namespace belfry::bench
