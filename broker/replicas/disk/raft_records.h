// SPDX-License-Identifier: Apache-2.0
//
// The records of the raft logs of all groups (segment_files.h), and the state that they add up to.
// Writing and replaying use the same Apply.
//
//     1 ballot      group:8 term:8 vote:8 commit:8
//     2 begin       group:8 index:8 term:8           all entries go; the log continues after this
//     3 entry       group:8 index:8 term:8 data      instead of any at and after its index
//     4 moved       the same                         a copy of an entry of an older segment
//     5 forget      group:8 index:8                  the entries up to there go
//     6 extent      group:8 last:8 (first:8 term:8)*     which entries there are, of which terms
//     7 mark        mark:8                           see StoredRaftLog::mark
//
// Each segment begins with a checkpoint: the mark, and the ballot and extent of each group. So an
// older segment is needed only for the entries in it.
//
// Threads: Confined.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/disk/segment_files.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/store_bytes.h"

namespace belfry::replicas {

class RaftRecords {
 public:
  static std::string BallotRecord(GroupId group, const Ballot& ballot);
  static std::string BeginRecord(GroupId group, RaftLog::Run begin);
  // These two are followed by the data.
  static std::string EntryHead(GroupId group, const LogEntry& entry);
  static std::string MovedHead(GroupId group, const LogEntry& entry);
  static std::string ForgetRecord(GroupId group, LogIndex through);
  static std::string MarkRecord(uint64_t mark);
  // Of an entry, moved or not.
  static LogEntry DecodeEntry(std::string_view record);

  // The head of an entry is enough. False: the record does not fit the state.
  [[nodiscard]] bool Apply(std::string_view record, RecordPlace place);
  std::vector<std::string> Checkpoint() const;

  struct Group {
    RaftLog::Stored stored{};
    // Of the entries, up to stored.last.
    std::deque<RecordPlace> places{};

    // The index before the first entry.
    LogIndex begin() const { return stored.runs.front().first; }
  };
  const std::map<GroupId, Group>& groups() const { return groups_; }
  uint64_t mark() const { return mark_; }
  // Of the entries that are still needed.
  uint64_t LiveBytes() const;
  uint64_t LiveBytesIn(uint32_t segment) const;
  // False: a checkpoint lists entries that no record has brought.
  bool HasAllEntries() const { return !usage_.contains(0); }

 private:
  bool ApplyEntry(Group& group, LogIndex index, Term term, RecordPlace place);
  bool ApplyForget(Group& group, LogIndex through);
  bool ApplyExtent(Group& group, store::BytesReader& reader);
  // The entries after `last` go.
  void Truncate(Group& group, LogIndex last);
  void Count(RecordPlace place);
  void Release(RecordPlace place);

  std::map<GroupId, Group> groups_;
  uint64_t mark_ = 0;
  struct Usage {
    uint64_t entries = 0;
    uint64_t bytes = 0;
  };
  // Of the segments that have entries.
  std::map<uint32_t, Usage> usage_;
};

}  // namespace belfry::replicas
