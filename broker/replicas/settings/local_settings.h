// SPDX-License-Identifier: Apache-2.0
//
// The per-node state that is stored in the same file as the shared settings, but not shared:
// peer::v1::LocalSettings, which describes the fields. It changes in memory first. A caller that
// must not answer before the state is on disk calls SettingsExchange::Save.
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
  // Calls `write` with the state to store, without holding the lock. `write` returns whether it
  // succeeded.
  void Save(const std::function<bool(const peer::v1::LocalSettings&)>& write);
  bool is_saved() const;
  // Whether the file has the holder's current entry, and says that this node counts.
  bool IsSaved(const peer::v1::LeaseHolder& holder) const;

 private:
  // A summary of a State, to detect unsaved changes. The generation stands for the lease list.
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
