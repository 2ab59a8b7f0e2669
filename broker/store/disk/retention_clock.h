// SPDX-License-Identifier: Apache-2.0
//
// The clock by which messages age. It starts with the wall clock, and from then on only time that
// has passed moves it: setting the wall clock, forward or back, changes nothing, nor does another
// leader with a wrong clock. After a restart of the process it goes on from where it was kept. The
// time in between counts unless the machine was started again meanwhile, or another machine took
// the store over: nothing proves then how long it was.
//
// Threads: Immutable. Units: µs; those of the Unix epoch as long as the wall clock is right.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "common/clock.h"

namespace belfry::store {

class RetentionClock {
 public:
  // What it showed, at which time of which run of the machine.
  struct Kept {
    int64_t now_us = 0;
    uint64_t boot = 0;
    int64_t since_boot_us = 0;
  };

  // None: it is new.
  RetentionClock(const Clock& clock, const std::optional<Kept>& kept)
      : clock_(clock),
        boot_(clock.BootId()),
        ahead_(!kept ? clock.WallUnixMicros() - SinceBoot()
                     : kept->now_us - StartOf(*kept, boot_, SinceBoot())) {}

  int64_t NowMicros() const { return SinceBoot() + ahead_; }
  Kept Keep() const {
    const int64_t since_boot = SinceBoot();
    return {.now_us = since_boot + ahead_, .boot = boot_, .since_boot_us = since_boot};
  }

 private:
  int64_t SinceBoot() const {
    return std::chrono::duration_cast<std::chrono::microseconds>(clock_.SinceBoot()).count();
  }
  // When, in this run of the machine, it showed what was kept.
  static int64_t StartOf(const Kept& kept, uint64_t boot, int64_t now_us) {
    const bool same = kept.boot != 0 && kept.boot == boot;
    return same ? std::min(kept.since_boot_us, now_us) : now_us;
  }

  const Clock& clock_;
  const uint64_t boot_;
  const int64_t ahead_;
};

}  // namespace belfry::store
