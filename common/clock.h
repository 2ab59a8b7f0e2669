// SPDX-License-Identifier: Apache-2.0
//
// Time, injected: nothing above this file asks the operating system what time it is. Monotonic time
// decides (timeouts, ages, backoff); wall time is only ever shown or stamped.
//
// Threads: Clock is Thread-safe. ManualClock is Thread-safe too, and moves only when told.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace belfry {

using Duration = std::chrono::nanoseconds;
// A monotonic instant; its zero means nothing.
using Instant = std::chrono::time_point<std::chrono::steady_clock, Duration>;

class Clock {
 public:
  virtual ~Clock() = default;
  virtual Instant Now() const = 0;
  // Microseconds since the Unix epoch.
  virtual int64_t WallUnixMicros() const = 0;
  // Monotonic too, but also counts the time for which the machine was suspended. As long as BootId
  // is the same, it can be compared across restarts of the process.
  virtual Duration SinceBoot() const { return Now().time_since_epoch(); }
  // Differs for each start of a machine; 0: unknown.
  virtual uint64_t BootId() const { return 0; }
};

class SystemClock final : public Clock {
 public:
  Instant Now() const override;
  int64_t WallUnixMicros() const override;
  Duration SinceBoot() const override;
  uint64_t BootId() const override;
};

// For tests and simulation.
class ManualClock final : public Clock {
 public:
  Instant Now() const override { return Instant(Duration(now_ns_.load())); }
  int64_t WallUnixMicros() const override { return wall_start_us_.load() + now_ns_.load() / 1000; }
  Duration SinceBoot() const override { return Duration(now_ns_.load() + suspended_ns_.load()); }
  uint64_t BootId() const override { return boot_.load(); }
  void Advance(Duration by) { now_ns_.fetch_add(by.count()); }
  // Sets the wall clock forward, or back.
  void SetWall(Duration by) { wall_start_us_.fetch_add(by.count() / 1000); }
  // Time passes while the machine is suspended, which Now does not count.
  void Suspend(Duration time) {
    suspended_ns_.fetch_add(time.count());
    SetWall(time);
  }
  void Reboot() { boot_.fetch_add(1); }

 private:
  std::atomic<int64_t> wall_start_us_{1'700'000'000'000'000};  // 2023-11-14, any fixed day
  std::atomic<int64_t> now_ns_{1'000'000'000};
  std::atomic<int64_t> suspended_ns_{0};
  std::atomic<uint64_t> boot_{1};
};

}  // namespace belfry
