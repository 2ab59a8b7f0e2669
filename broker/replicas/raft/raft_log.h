// SPDX-License-Identifier: Apache-2.0
//
// The storage interface for the Raft logs, terms and votes of this node's members. A member that
// loses any of them must not return under its old id, because it could vote twice.
//
//     first run: {0, 0}   entries:  1  2  3 | 4  5 | 6        runs: {0, 0} {1, 1} {4, 2} {6, 5}
//                         term:     1  1  1 | 2  2 | 5        after Forget(4): {4, 2} {6, 5}
//
// Threads: Confined to the thread that drives the members. Errors: a failed write ends the process.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace belfry::replicas {

using GroupId = uint64_t;
// Identifies a member of a shard. Never 0.
using MemberId = uint64_t;
using Term = uint64_t;
using LogIndex = uint64_t;

// A shard that has lost its quorum can be recovered from one replica. The upper 32 bits of a term
// hold the time of the last recovery in Unix seconds, or 0 if there was none. The recovered shard's
// terms are therefore higher than any that its former members can reach (ADR 0018).
constexpr int kRecoveryShift = 32;
constexpr uint64_t RecoveryOf(Term term) { return term >> kRecoveryShift; }

struct LogEntry {
  LogIndex index = 0;
  Term term = 0;
  // Empty if the Raft core appended the entry itself, as a new leader does.
  std::string_view data{};
};

// The membership of a shard. Learners receive all entries, but do not vote.
struct Members {
  std::vector<MemberId> voters{};
  std::vector<MemberId> learners{};
};

// Raft's hard state.
struct HardState {
  Term term = 0;
  // The vote cast in `term`, or 0 if there was none.
  MemberId vote = 0;
  // The highest index known to be committed. Unlike term and vote, it may be lost in a crash.
  LogIndex commit = 0;

  bool operator==(const HardState&) const = default;
};

class RaftLog {
 public:
  virtual ~RaftLog() = default;

  // The entries from index `first` up to the next run have this term. The first run of a log starts
  // one index before the first entry. A Run also serves as the index and term of one entry.
  struct Run {
    LogIndex first = 0;
    Term term = 0;
  };
  struct Stored {
    HardState ballot{};
    std::vector<Run> runs{{}};
    LogIndex last = 0;

    bool Has(LogIndex index, Term term) const {
      if (index < runs.front().first || index > last) return false;
      auto run = runs.end();
      while ((--run)->first > index) continue;
      return run->term == term;
    }
  };
  virtual Stored Load(GroupId group) = 0;

  struct Change {
    GroupId group = 0;
    HardState ballot{};
    // If set, all entries are discarded, and the log continues after this index and term.
    std::optional<Run> begin{};
    // New entries. They replace any stored entries from the first one's index on.
    std::span<const LogEntry> entries{};
  };
  // Stores the changes atomically. With `sync`, they and all earlier writes survive a power cut.
  virtual void Store(std::span<const Change> changes, bool sync) = 0;

  // Compacts the log up to and including `through`. This member must have applied those entries. A
  // member that still lacks them gets a snapshot instead.
  virtual void Forget(GroupId group, LogIndex through) = 0;

  // Passes the entries from index `from` on to `take`, until it returns false.
  virtual void Read(GroupId group, LogIndex from,
                    const std::function<bool(const LogEntry&)>& take) = 0;
};

}  // namespace belfry::replicas
