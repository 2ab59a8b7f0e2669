// SPDX-License-Identifier: Apache-2.0
//
// A publisher of a run: numbers on random topics of the history, as fast as their outcomes allow or
// at a steady pace, whatever happens to the broker; the client library sends what asked for STORED
// again.
//
// Lifecycle: Start, Stop, which waits for all outcomes; the history outlives it. Threads: Confined
// to the test; publishes on a thread of its own.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "belfry/client.h"
#include "tests/fault/run_history.h"

namespace belfry::test {

class ReplayWriter {
 public:
  struct Options {
    // From 1 on; no two of a run have the same.
    uint32_t number = 1;
    // Each is between 20 bytes and this.
    size_t payload_max = 600;
    uint64_t unsettled_max = 64;
    // Between two publishes.
    std::chrono::milliseconds pace{0};
    AckLevel ack = AckLevel::kStored;
    std::chrono::milliseconds patience = std::chrono::seconds(120);
    // Numbers in the history; empty: all.
    std::vector<uint32_t> topics{};
  };

  ReplayWriter(RunHistory& history, ClientOptions client, Options options, uint64_t seed);
  ~ReplayWriter();
  ReplayWriter(const ReplayWriter&) = delete;
  ReplayWriter& operator=(const ReplayWriter&) = delete;

  void Start();
  // False: not all have an outcome in a time beyond their patience.
  bool Stop();
  // One more, and what became of it. Not while it runs.
  PublishResult PublishAndWait(uint32_t topic);

  uint64_t invoked() const { return next_; }
  uint64_t ok() const { return ok_; }
  // The code of the last outcome that was not OK.
  uint32_t last_error() const { return last_error_; }

 private:
  void PublishOne(uint32_t topic, PublishCallback then);
  void Run();

  RunHistory& history_;
  const Options options_;
  std::minstd_rand random_;
  std::atomic<uint64_t> next_{0};
  std::atomic<uint64_t> settled_{0};
  std::atomic<uint64_t> ok_{0};
  std::atomic<uint32_t> last_error_{0};
  std::atomic<bool> stopping_{false};
  // Its callbacks use what stands above.
  std::unique_ptr<Client> client_;
  std::thread thread_;
};

}  // namespace belfry::test
