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
// Any two majorities share a node. The shared node has either stored the earlier change, so that
// the later change builds on it, or promised the later ballot, so that the earlier change is not
// confirmed. A node that has lost its file would break this rule, so a node that starts without a
// file does not count towards majorities until it has recovered.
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
  // Ballots are multiples of kStep. The versions in between are left for the second write of a
  // change, and for unconfirmed changes.
  static constexpr uint64_t kStep = 1'000'000;

  static bool IsMajority(const std::set<std::string>& some, const Nodes& nodes);

  // ---- on a storage node

  struct Vote {
    // The highest ballot promised. 1 means no promise yet, but the node has recovered.
    uint64_t promise = 0;
    // Whether the node counts towards majorities: it has lost no promise or confirmation.
    bool counts = false;

    auto operator<=>(const Vote&) const = default;
  };
  Ballots() = default;
  explicit Ballots(Vote stored) : vote_(stored) {}
  const Vote& vote() const { return vote_; }

  // Promises the ballot if this node counts, has the coordinator's settings, and has promised only
  // lower ballots. Returns whether it promised.
  bool Promise(uint64_t ballot, bool has_same_settings);
  // Whether this node confirms a write that it has stored: it counts, and has promised no higher
  // ballot.
  bool Confirms(uint64_t ballot) const;

  // Lets the node count at once. Call it only if the node can have forgotten nothing: it was
  // restored from a backup, or its cluster has had no ballots yet.
  void Count();
  // Call when a majority has confirmed a write of the ballot and this node has stored it. A
  // recovering node counts from then on, if this process was asked to promise that ballot.
  void OnSucceeded(uint64_t ballot);
  // The promise to report to a recovering node. It covers this node's own ballots, which other
  // nodes may have promised before this node has.
  uint64_t reported_promise() const { return std::max(vote_.promise, highest_seen_); }
  // Records another storage node's answer to this process, for Recover.
  void OnReport(const std::string& node_id, bool has_same_settings, uint64_t promise);
  // Lets the node count once every storage node has reported the same settings. In a cluster
  // without any promise, a majority that includes all reachable storage nodes suffices.
  void Recover(const std::string& self, const Nodes& nodes, const Nodes& reachable);

  // ---- on the coordinator

  // Records another node's promise, so that the next ballot exceeds it.
  void OnPromiseSeen(uint64_t promise);
  // Returns the next ballot. `version` is the highest version in this node's settings.
  uint64_t Begin(int64_t wall_unix_us, uint64_t version);
  // Returns the version for a change made without a majority. Such a change loses to every
  // confirmed change that it missed.
  static uint64_t Unconfirmed(int64_t wall_unix_us, uint64_t version);

  // The coordinator's tally for one ballot. A change of the storage nodes takes two writes. The
  // first repeats the current nodes, which supersedes any interrupted membership change; the second
  // has the new nodes.
  class Round {
   public:
    // `nodes` and `next` are the storage nodes before and after the change. They differ by at most
    // one node.
    Round(uint64_t ballot, Nodes nodes, Nodes next);
    uint64_t ballot() const { return ballot_; }
    const Nodes& nodes() const { return nodes_; }
    const Nodes& next() const { return next_; }

    void OnPromise(const std::string& node_id) { promised_.insert(node_id); }
    bool promised() const { return IsMajority(promised_, nodes_); }

    // Starts a write, after promised() or once the previous write is confirmed(). The coordinator
    // writes only if its settings are still the ones that were promised or confirmed.
    void BeginWrite();
    uint64_t version() const { return ballot_ + writes_ - 1; }
    // Returns false for the first write of a membership change, which repeats the current nodes.
    bool writes_change() const;
    void OnConfirmed(const std::string& node_id, uint64_t version);
    bool HasConfirmed(const std::string& node_id) const { return confirmed_.contains(node_id); }
    bool confirmed() const;
    // Whether a majority has confirmed any write of this ballot; see OnSucceeded.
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
  // The last ballot that this process was asked to promise while it did not count. The round of
  // that ballot began after any loss of the file.
  uint64_t asked_ = 0;
  uint64_t highest_seen_ = 0;
  // The nodes whose report matched this node's settings at the time.
  std::set<std::string> same_;
};

}  // namespace belfry::replicas
