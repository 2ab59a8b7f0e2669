// SPDX-License-Identifier: Apache-2.0
//
// Where the members of this node keep their logs, and what they have promised. A member that
// forgets either must not come back under its old number: it could vote twice.
//
//     first run: {0, 0}   entries:  1  2  3 | 4  5 | 6        runs: {0, 0} {1, 1} {4, 2} {6, 5}
//                         term:     1  1  1 | 2  2 | 5        4 forgotten: {4, 2} {6, 5}
//
// Threads: called by the thread that drives the members. Errors: a failure to store ends the
// process.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace belfry::replicas {

using GroupId = uint64_t;
// Of a member of a group. Never 0.
using MemberId = uint64_t;
using Term = uint64_t;
using LogIndex = uint64_t;

// A group that has lost its majority can be recovered with the copy of one member. The upper half
// of its terms says when that was last, in seconds since 1970; 0: never. So it is newer than all
// that members from before have agreed on, also afterwards.
constexpr int kRecoveryShift = 32;
constexpr uint64_t RecoveryOf(Term term) { return term >> kRecoveryShift; }

struct LogEntry {
  LogIndex index = 0;
  Term term = 0;
  // Empty: the core's own.
  std::string_view data{};
};

// Who decides in a group, and who only gets everything.
struct Members {
  std::vector<MemberId> voters{};
  std::vector<MemberId> learners{};
};

struct Ballot {
  Term term = 0;
  // In this term; 0: for nobody.
  MemberId vote = 0;
  // Known to be committed. The one thing here that may be forgotten.
  LogIndex commit = 0;

  bool operator==(const Ballot&) const = default;
};

class RaftLog {
 public:
  virtual ~RaftLog() = default;

  // Entries from here to the next run are of this term.
  struct Run {
    LogIndex first = 0;
    Term term = 0;
  };
  struct Stored {
    Ballot ballot{};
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
    Ballot ballot{};
    // If set: all entries go, and the log continues behind it.
    std::optional<Run> begin{};
    // Instead of any at and behind the place of the first.
    std::span<const LogEntry> entries{};
  };
  // All or none of them. `sync`: a power cut takes none of this, nor of what came before.
  virtual void Store(std::span<const Change> changes, bool sync) = 0;

  // The entries up to `through` are not needed any more: this member has applied them, and others
  // have them or get a copy of what they came to.
  virtual void Forget(GroupId group, LogIndex through) = 0;

  // The entries from `from` on, until `take` returns false.
  virtual void Read(GroupId group, LogIndex from,
                    const std::function<bool(const LogEntry&)>& take) = 0;
};

}  // namespace belfry::replicas
