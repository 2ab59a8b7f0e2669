// SPDX-License-Identifier: Apache-2.0
//
// What a node stores beside the shared settings, in the same file: peer::v1::LocalSettings. It is
// changed in memory first. A caller that must not answer before it is on the disk waits for
// SettingsExchange::Save.
//
// Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <functional>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/settings/ballots.h"
#include "broker/replicas/settings/lease_list.h"
#include "common/mutex.h"

namespace belfry::replicas {

class LocalSettings {
 public:
  struct State {
    Ballots ballots{};
    LeaseList leases{};
    bool met = false;
    uint64_t replay_spread = 0;
  };

  auto With(const auto& use) {
    MutexLock lock(mutex_);
    return use(state_);
  }
  auto With(const auto& use) const {
    MutexLock lock(mutex_);
    return use(state_);
  }
  Ballots::Vote vote() const {
    return With([](const State& state) { return state.ballots.vote(); });
  }
  bool met() const {
    return With([](const State& state) { return state.met; });
  }
  uint64_t replay_spread() const {
    return With([](const State& state) { return state.replay_spread; });
  }

  void Load(const peer::v1::LocalSettings& stored, Instant now);
  // Calls `write` with what is to be stored, without a lock. It returns whether it has succeeded.
  void Save(const std::function<bool(const peer::v1::LocalSettings&)>& write);
  bool is_saved() const;
  bool IsSaved(const peer::v1::LeaseHolder& holder) const;

 private:
  // What is stored of a state; of the list its generation.
  struct Mark {
    Ballots::Vote vote{};
    bool met = false;
    uint64_t replay_spread = 0;
    uint64_t leases = 0;

    bool operator==(const Mark&) const = default;
  };
  Mark MarkOfState() const BELFRY_REQUIRES(mutex_);

  mutable Mutex mutex_;
  State state_ BELFRY_GUARDED_BY(mutex_);
  Mark saved_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
