// SPDX-License-Identifier: Apache-2.0
//
// What the copies of a group's topics are held to, from outside: by the rows that they have.
//
//     copies that have applied as much of the group's log are equal, row by row
//     offsets begin at 0 and have no holes, and each sequence of a producer is there once
//     a message that was acknowledged is at the offset that its publisher got, in each copy that
//     has come so far, and each leader has come so far
//     one member leads in a term
//
// When a group is recovered, it may have lost what none of the nodes had that were left, and these
// messages are the only ones. Their places are never given to others. A recovered group's only node
// may be given up in a second recovery; then what it acknowledges until it hears of that is lost,
// too.
//
// Threads: Confined.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/message/position.h"
#include "broker/replicas/disk/replica_store.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/rocks/rocks_store.h"

namespace belfry::sim {

class CopyTruth {
 public:
  struct Place {
    std::string topic;
    core::Epoch epoch = 0;
    core::Offset offset = 0;

    auto operator<=>(const Place&) const = default;
  };

  // Of a copy. With each recovery its group begins another history, and has there what the chosen
  // copy had.
  struct Progress {
    uint64_t recovery = 0;
    replicas::LogIndex applied = 0;

    auto operator<=>(const Progress&) const = default;
  };
  static Progress ProgressOf(const replicas::ReplicaStore& copy) {
    return {replicas::RecoveryOf(copy.applied_term()), copy.applied()};
  }

  // What went wrong first; empty: nothing.
  const std::string& problem() const { return problem_; }
  void Fail(std::string what) {
    if (problem_.empty()) problem_ = std::move(what);
  }
  size_t acknowledged() const { return acknowledged_.size(); }
  // Of all copies that it has seen.
  uint64_t hash() const { return hash_; }

  // By a node that leads in this term, and has come so far.
  void NoteAcknowledged(replicas::Term term, const Progress& now, Place place, std::string payload);
  // Nodes are asked what they have left of the group, which may have to go on with that; and one of
  // them has a log that ends there.
  void BeginLeft() { left_ = {}; }
  void NoteLeft(replicas::Term term, replicas::LogIndex last) {
    left_ = std::max(left_, std::pair(term, last));
  }
  // Of the raft core: who sends entries or heartbeats leads in their term.
  void LookAtMessage(replicas::MemberId member, std::string_view message);
  // It takes appends from now on.
  void LookAtLeader(replicas::Term term, replicas::MemberId member, const Progress& now);
  void LookAtCopy(replicas::MemberId member, const Progress& now, store::RocksStore& store);

 private:
  struct Acknowledged {
    Progress at;
    // Of its leader.
    replicas::Term term = 0;
    std::string payload;
    bool may_be_lost = false;
  };
  struct State {
    uint64_t hash = 0;
    replicas::MemberId first = 0;
  };

  void NoteRecovered(uint64_t recovery);
  void LookAtRows(replicas::MemberId member, const Progress& now, store::RocksStore& store);

  std::string problem_;
  uint64_t hash_ = 0;
  // The last one.
  uint64_t recovery_ = 0;
  std::pair<replicas::Term, replicas::LogIndex> left_{};
  std::map<Place, Acknowledged> acknowledged_;
  // By the leader of each term.
  std::map<replicas::Term, Progress> last_acknowledged_;
  std::map<replicas::Term, replicas::MemberId> leaders_;
  // Of a copy that has applied so much, as the first one had it.
  std::map<Progress, State> states_;
};

}  // namespace belfry::sim
