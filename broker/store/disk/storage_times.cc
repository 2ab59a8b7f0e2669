// SPDX-License-Identifier: Apache-2.0
#include "broker/store/disk/storage_times.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "broker/store/files/store_bytes.h"

namespace belfry::store {
namespace {

// A smaller difference is not a clock jump, because the two clocks are read one after the other.
constexpr int64_t kSlackMicros = 100'000;
constexpr int64_t kRaisedRunMicros = 60'000'000;
constexpr size_t kRunsMax = 256;

}  // namespace

std::optional<StorageTimes::Kept> StorageTimes::Decode(std::string_view row) {
  BytesReader reader(row);
  const auto time = [&] { return static_cast<int64_t>(reader.Take<uint64_t>()); };
  Kept kept;
  RetentionClock::Kept& clock = kept.clock.emplace();
  clock.now_us = time();
  clock.boot = reader.Take<uint64_t>();
  clock.since_boot_us = time();
  while (reader.good() && !reader.complete()) {
    Run& run = kept.runs.emplace_back();
    run.commit = reader.Take<uint64_t>();
    run.began_us = time();
    run.ahead_us = time();
  }
  if (!reader.complete()) return std::nullopt;
  return kept;
}

StorageTimes::StorageTimes(const Clock& clock, Kept kept, uint64_t last_commit)
    : clock_(clock, kept.clock), runs_(std::move(kept.runs)), last_commit_(last_commit) {
  if (last_commit == 0) return;
  const int64_t now = clock_.NowMicros();
  ahead_us_ = clock.WallUnixMicros() - now;
  // Existing batches count as stored no later than now, whatever their timestamps say.
  if (runs_.empty()) Begin({.commit = last_commit + 1, .began_us = now, .ahead_us = ahead_us_});
  raised_ = true;
}

std::string StorageTimes::Encode() {
  std::string row;
  const auto put = [&](int64_t time) { PutNumber(row, static_cast<uint64_t>(time)); };
  const RetentionClock::Kept clock = clock_.Keep();
  MutexLock lock(mutex_);
  // End the run even if nothing is being stored, so that batches with raised timestamps still age.
  if (raised_ && clock.now_us - runs_.back().began_us >= kRaisedRunMicros) {
    Begin({.commit = last_commit_ + 1, .began_us = clock.now_us, .ahead_us = ahead_us_});
  }
  put(clock.now_us);
  PutNumber(row, clock.boot);
  put(clock.since_boot_us);
  for (const Run& run : runs_) {
    PutNumber(row, run.commit);
    put(run.began_us);
    put(run.ahead_us);
  }
  return row;
}

bool StorageTimes::Note(uint64_t commit, int64_t wall_us, int64_t stamped_us) {
  const int64_t now = clock_.NowMicros();
  MutexLock lock(mutex_);
  ahead_us_ = wall_us - now;
  const bool even = !runs_.empty() && std::abs(ahead_us_ - runs_.back().ahead_us) <= kSlackMicros;
  const bool ends = raised_ && now - runs_.back().began_us >= kRaisedRunMicros;
  const bool begins = !even || ends;
  if (begins) Begin({.commit = commit, .began_us = now, .ahead_us = ahead_us_});
  last_commit_ = commit;
  raised_ = raised_ || stamped_us > wall_us;
  return !std::exchange(noted_, true) || begins;
}

void StorageTimes::Begin(const Run& run) {
  raised_ = false;
  runs_.push_back(run);
  if (runs_.size() <= kRunsMax) return;
  // Merge the two adjacent runs whose span is the smallest relative to their age.
  size_t best = 0;
  double least = 1;
  for (size_t i = 0; i + 2 < runs_.size(); ++i) {
    const auto span = static_cast<double>(runs_[i + 2].began_us - runs_[i].began_us);
    const double part = span / static_cast<double>(run.began_us - runs_[i].began_us + 1);
    if (part < least) {
      least = part;
      best = i;
    }
  }
  // Keep the smaller clock difference, so that no batch counts as older than it is.
  runs_[best].ahead_us = std::min(runs_[best].ahead_us, runs_[best + 1].ahead_us);
  runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(best) + 1);
}

int64_t StorageTimes::StoredAt(uint64_t commit, int64_t stamped_us) const {
  const int64_t now = clock_.NowMicros();
  MutexLock lock(mutex_);
  const auto next =
      std::upper_bound(runs_.begin(), runs_.end(), commit,
                       [](uint64_t wanted, const Run& run) { return wanted < run.commit; });
  const int64_t latest = next == runs_.end() ? now : next->began_us;
  // The batch was stored by a release that recorded no runs.
  if (next == runs_.begin()) return std::min(stamped_us, latest);
  const Run& run = *std::prev(next);
  return std::clamp(stamped_us - run.ahead_us, std::min(run.began_us, latest), latest);
}

}  // namespace belfry::store
