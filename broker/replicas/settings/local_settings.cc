// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/local_settings.h"

#include "broker/core/node/mutant.h"

namespace belfry::replicas {

LocalSettings::Mark LocalSettings::MarkOfState() const {
  return {state_.ballots.vote(), state_.met, state_.replay_spread, state_.leases.generation()};
}

void LocalSettings::Load(const peer::v1::LocalSettings& stored, Instant now) {
  MutexLock lock(mutex_);
  state_ = {.ballots = Ballots({.promise = stored.promise(), .counts = stored.counts()}),
            .met = stored.met(),
            .replay_spread = stored.replay_spread()};
  if (!core::Mutated(core::Mutant::kListNotStored)) state_.leases.Merge(stored.leases(), now);
  saved_ = MarkOfState();
}

void LocalSettings::Save(const std::function<bool(const peer::v1::LocalSettings&)>& write) {
  peer::v1::LocalSettings message;
  Mark mark;
  {
    MutexLock lock(mutex_);
    mark = MarkOfState();
    *message.mutable_leases() = state_.leases.ToStore();
  }
  message.set_promise(mark.vote.promise);
  message.set_counts(mark.vote.counts);
  message.set_met(mark.met);
  message.set_replay_spread(mark.replay_spread);
  if (!write(message)) return;
  MutexLock lock(mutex_);
  saved_ = mark;
}

bool LocalSettings::is_saved() const {
  MutexLock lock(mutex_);
  return saved_ == MarkOfState();
}

bool LocalSettings::IsSaved(const peer::v1::LeaseHolder& holder) const {
  MutexLock lock(mutex_);
  return saved_.vote.counts && state_.leases.GenerationOf(holder) <= saved_.leases;
}

}  // namespace belfry::replicas
