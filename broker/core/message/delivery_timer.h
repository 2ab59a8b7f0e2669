// SPDX-License-Identifier: Apache-2.0
//
// Measures the latency from a message's arrival at this node to the write of its last delivery.
// Only a sample is timed, so the other messages pay nothing:
//
//     arrival ──▶ DeliverySampler: this one? ──▶ a DeliveryTimer travels with the message
//                 each delivery notes when it was written
//                 the message goes ──▶ the last of these times is counted in DeliveryDelays
//
// Messages that were delivered to nobody are not counted.
//
// Threads: DeliveryDelays and DeliveryTimer are Thread-safe, a DeliverySampler is Confined to its
// reactor. Ownership: clock and delays outlive the messages.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/clock.h"
#include "common/ref_counted.h"

namespace belfry::core {

class DeliveryDelays {
 public:
  static constexpr std::array<std::chrono::microseconds, 16> kBounds = {
      std::chrono::microseconds(100),  std::chrono::microseconds(250),
      std::chrono::microseconds(500),  std::chrono::milliseconds(1),
      std::chrono::microseconds(2500), std::chrono::milliseconds(5),
      std::chrono::milliseconds(10),   std::chrono::milliseconds(25),
      std::chrono::milliseconds(50),   std::chrono::milliseconds(100),
      std::chrono::milliseconds(250),  std::chrono::milliseconds(500),
      std::chrono::seconds(1),         std::chrono::milliseconds(2500),
      std::chrono::seconds(5),         std::chrono::seconds(10)};

  void Note(Duration delay);

  // Returns the histogram: one bucket per bound, and one above the last. The buckets are not
  // cumulative.
  std::array<uint64_t, kBounds.size() + 1> counts() const;
  Duration sum() const { return Duration(sum_.load(std::memory_order_relaxed)); }

 private:
  std::array<std::atomic<uint64_t>, kBounds.size() + 1> counts_{};
  std::atomic<Duration::rep> sum_{0};
};

class DeliveryTimer final : public RefCounted {
 public:
  DeliveryTimer(DeliveryDelays& delays, const Clock& clock)
      : delays_(delays), clock_(clock), arrived_(clock.Now()) {}

  void NoteWritten() const { written_.store(clock_.Now(), std::memory_order_relaxed); }

 private:
  ~DeliveryTimer() override {
    const Instant written = written_.load(std::memory_order_relaxed);
    if (written != Instant::min()) delays_.Note(written - arrived_);
  }

  DeliveryDelays& delays_;
  const Clock& clock_;
  const Instant arrived_;
  mutable std::atomic<Instant> written_{Instant::min()};
};

class DeliverySampler {
 public:
  DeliverySampler(DeliveryDelays& delays, const Clock& clock) : delays_(delays), clock_(clock) {}

  // Returns a timer for a message that arrives at wall-clock time `unix_us`, or null if the message
  // is not sampled.
  Ref<const DeliveryTimer> Next(int64_t unix_us) {
    const int64_t slot = unix_us / kSlotMicros;
    if (slot == last_slot_) return {};
    last_slot_ = slot;
    return Ref<const DeliveryTimer>::Adopt(new DeliveryTimer(delays_, clock_));
  }

 private:
  // One message per slot is timed.
  static constexpr int64_t kSlotMicros = 10'000;

  DeliveryDelays& delays_;
  const Clock& clock_;
  int64_t last_slot_ = 0;
};

}  // namespace belfry::core
