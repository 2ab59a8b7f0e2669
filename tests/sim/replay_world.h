// SPDX-License-Identifier: Apache-2.0
//
// Replay under chance: publishers with retries and late batches, readers that are slow, break,
// come back in time or too late, retention, logs that are replaced, memory that is shed, and every
// commit, read and turn in a random order; checked frame by frame, with names of the oracle's
// invariants (docs of tests/support/oracle). One seed is one run.
//
// Threads: Confined to its run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace belfry::sim {

struct ReplayResult {
  // "I6: …"; none: the run was clean.
  std::optional<std::string> violation{};
  uint64_t delivered = 0;
  uint64_t chunks = 0;
  uint64_t gaps = 0;
  uint64_t resets = 0;
  uint64_t resumes = 0;
  uint64_t reopened = 0;
  uint64_t retries = 0;
  uint64_t additions = 0;
  uint64_t expiries = 0;
  // Of a mirror with the table.
  uint64_t comparisons = 0;
};

// kValues: messages also add, remove and expire, time passes, and most readers keep mirrors
// (replay_values.h).
enum class ReplayTraffic { kMessages, kValues };

ReplayResult RunReplaySeed(uint64_t seed, ReplayTraffic traffic = ReplayTraffic::kMessages);

}  // namespace belfry::sim
