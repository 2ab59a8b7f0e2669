// SPDX-License-Identifier: Apache-2.0
//
// Reads that wait until a majority has confirmed that this member still leads its group. All that
// have come since the last round began share the next one.
//
// Threads: Confined to the turns of its RaftHost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace belfry::replicas {

class ReadRounds {
 public:
  using Done = std::function<void(bool leads)>;

  void Add(Done done) { waiting_.push_back(std::move(done)); }

  // The number of a round that is to begin now, if any.
  std::optional<uint64_t> Begin() {
    if (waiting_.empty() || begun_.size() >= kUnderWayMax) return std::nullopt;
    begun_.emplace_back(++last_, std::exchange(waiting_, {}));
    return last_;
  }

  void OnConfirmed(uint64_t through) {
    while (!begun_.empty() && begun_.front().first <= through) Answer(true);
  }

  // This member does not lead any more.
  void Fail() {
    begun_.emplace_back(++last_, std::exchange(waiting_, {}));
    while (!begun_.empty()) Answer(false);
  }

 private:
  // More than one, so that a read need not wait for the round before its own.
  static constexpr size_t kUnderWayMax = 4;

  void Answer(bool leads) {
    const std::vector<Done> reads = std::move(begun_.front().second);
    begun_.pop_front();
    for (const Done& done : reads) done(leads);
  }

  std::vector<Done> waiting_;
  std::deque<std::pair<uint64_t, std::vector<Done>>> begun_;
  uint64_t last_ = 0;
};

}  // namespace belfry::replicas
