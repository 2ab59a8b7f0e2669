// SPDX-License-Identifier: Apache-2.0
//
// Holds reads until a quorum has confirmed that this member still leads its shard. All reads that
// arrived since the last round began share the next round.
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

  // Begins a round and returns its number. Returns nullopt if no read waits, or if too many rounds
  // are in flight.
  std::optional<uint64_t> Begin() {
    if (waiting_.empty() || begun_.size() >= kUnderWayMax) return std::nullopt;
    begun_.emplace_back(++last_, std::exchange(waiting_, {}));
    return last_;
  }

  void OnConfirmed(uint64_t through) {
    while (!begun_.empty() && begun_.front().first <= through) Answer(true);
  }

  // Fails all reads, because this member no longer leads.
  void Fail() {
    begun_.emplace_back(++last_, std::exchange(waiting_, {}));
    while (!begun_.empty()) Answer(false);
  }

 private:
  // Several rounds may be in flight, so that a read need not wait for the previous round.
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
