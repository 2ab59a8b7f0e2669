// SPDX-License-Identifier: Apache-2.0
//
// What one peer wants, as it tells it, in this node's interest table; and by which version of the
// peer's own table each record for it was matched:
//
//     versions of our table    … 40 ─────────── 52 ─────────── 60 ──▶
//     the peer's, all in it        7               9               12
//     matched at 55: by the peer's 9. It goes to no subscription there that is younger.
//
// A change adds its routes first, then becomes a step, and sets its counts last. A publish that
// counts a subscriber is therefore matched by a version that includes the subscriber.
//
// What the peer wanted stays while it is away or tells everything anew, so that there is no moment
// without routes.
//
// Threads: Confined to the mesh. Ownership: the table outlives it. Fails: Apply says what is wrong
// with a delta; the connection is of no use then.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/core/node/interest_table.h"
#include "common/status.h"

namespace belfry::cluster {

class PeerInterest {
 public:
  PeerInterest(core::InterestTable& table, core::DestinationId peer) : table_(table), peer_(peer) {}

  Status Apply(const peer::v1::InterestDelta& delta);
  // The connection is over, perhaps in the middle of telling everything anew.
  void Interrupt() {
    resyncing_ = false;
    uncounted_.clear();
  }
  // The peer wants nothing any more.
  void Forget();
  // Takes out of the table what is not wanted any more, a step at a time.
  void Clean();
  void CleanAll();
  // Something is still in the table that the peer does not want any more.
  bool cleaning() const { return cleaning_.has_value(); }

  // The version of the peer's table that is in ours, with all before it. 0: none is.
  uint64_t applied() const { return applied_; }
  // By which version of the peer's table a record was matched, given that of ours. 0: by none, so
  // it is not for this peer. Nothing: it was under way for too long to tell.
  std::optional<uint64_t> VersionOf(uint64_t table_version) const;

 private:
  struct Step {
    uint64_t ours;
    uint64_t peers;
  };
  // Records are under way to the mesh for a turn or two; a peer tells its interest once a turn.
  static constexpr size_t kStepsMax = 4096;

  core::InterestTable& table_;
  const core::DestinationId peer_;
  uint64_t applied_ = 0;
  bool resyncing_ = false;
  // Ours with the last change that is in no step yet; 0: there is none.
  uint64_t changed_at_ = 0;
  // The entries of the change that is arriving.
  std::vector<core::OwnInterest> uncounted_;
  std::deque<Step> steps_;
  bool steps_dropped_ = false;
  std::optional<core::InterestWalk> cleaning_;
};

}  // namespace belfry::cluster
