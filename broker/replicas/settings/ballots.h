// SPDX-License-Identifier: Apache-2.0
//
// The consensus protocol by which a majority of the storage nodes changes the shared settings (ADR
// 0014). A ballot is the version that the change gets.
//
//     coordinator                                  storage node
//     Begin, Round ─ ballot, digest ─────────────▶ Promise: same settings, highest ballot so far
//     Round::promised: writes the change
//                 ── ballot, its settings ───────▶ stores them; Confirms: no higher promise
//     Round::done: the change has succeeded
//
// Any two majorities share a node. That node has either stored the earlier change, so that the
// later one builds on it, or promised the later ballot, so that the earlier change is not
// confirmed. A node that has lost its file would break this, so it does not count at first.
//
// The caller stores vote() before it sends an answer, and merges settings only as a whole.
// tests/sim/settings/ballots_test.cc explores all states of small clusters.
//
// Threads: a value. No I/O.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace belfry::replicas {

class Ballots {
 public:
  using Nodes = std::vector<std::string>;
  // Ballots are multiples of this. The versions in between are for the further writes of a change,
  // and for unconfirmed changes.
  static constexpr uint64_t kStep = 1'000'000;

  static bool IsMajority(const std::set<std::string>& some, const Nodes& nodes);

  // ---- on a storage node

  struct Vote {
    // The highest ballot promised. 1: none, but the node has heard from all storage nodes.
    uint64_t promise = 0;
    bool counts = false;

    auto operator<=>(const Vote&) const = default;
  };
  Ballots() = default;
  explicit Ballots(Vote stored) : vote_(stored) {}
  const Vote& vote() const { return vote_; }

  bool Promise(uint64_t ballot, bool has_same_settings);
  // Of a write that this node has stored.
  bool Confirms(uint64_t ballot) const;

  // The node has forgotten nothing: it has a backup, or its cluster has had no ballots yet.
  void Count();
  // A majority has confirmed a write of the ballot, and this node has stored it.
  void OnSucceeded(uint64_t ballot);
  // The promise to report to a node that recovers. It includes this node's own ballots, which
  // others may have promised before this node has.
  uint64_t reported_promise() const { return std::max(vote_.promise, highest_seen_); }
  // What another storage node has answered, since this process started.
  void OnReport(const std::string& node_id, bool has_same_settings, uint64_t promise);
  // The node counts once the reports show that it has all that it may have lost.
  void Recover(const std::string& self, const Nodes& nodes, const Nodes& reachable);

  // ---- on the coordinator

  // Another node has answered with this promise.
  void OnPromiseSeen(uint64_t promise);
  // The next ballot. `version`: the highest of this node's settings.
  uint64_t Begin(int64_t wall_unix_us, uint64_t version);
  // The version of a change without a majority. It loses to every confirmed change that it missed.
  static uint64_t Unconfirmed(int64_t wall_unix_us, uint64_t version);

  // One ballot. A change of the storage nodes has two writes: the unchanged nodes, which replace
  // any interrupted change of them, and then the new ones.
  class Round {
   public:
    // `next` differs from `nodes` by at most one node.
    Round(uint64_t ballot, Nodes nodes, Nodes next);
    uint64_t ballot() const { return ballot_; }
    const Nodes& nodes() const { return nodes_; }
    const Nodes& next() const { return next_; }

    void OnPromise(const std::string& node_id) { promised_.insert(node_id); }
    bool promised() const { return IsMajority(promised_, nodes_); }

    // After promised(), or after confirmed() of the write before. The coordinator writes only if
    // its settings are still those that were promised or confirmed.
    void BeginWrite();
    uint64_t version() const { return ballot_ + writes_ - 1; }
    // False: the write repeats the unchanged nodes.
    bool writes_change() const;
    void OnConfirmed(const std::string& node_id, uint64_t version);
    bool HasConfirmed(const std::string& node_id) const { return confirmed_.contains(node_id); }
    bool confirmed() const;
    // A majority has confirmed any write: see OnSucceeded.
    bool succeeded() const { return writes_ > 1 || confirmed(); }
    bool done() const { return writes_change() && confirmed(); }

    auto operator<=>(const Round&) const = default;

   private:
    uint64_t ballot_;
    Nodes nodes_;
    Nodes next_;
    std::set<std::string> promised_;
    uint64_t writes_ = 0;
    std::set<std::string> confirmed_;
  };

  auto operator<=>(const Ballots&) const = default;

 private:
  Vote vote_;
  // The last ballot for which this process was asked, so its round began after any loss.
  uint64_t asked_ = 0;
  uint64_t highest_seen_ = 0;
  // The nodes that have reported the same settings as this one had then.
  std::set<std::string> same_;
};

}  // namespace belfry::replicas
