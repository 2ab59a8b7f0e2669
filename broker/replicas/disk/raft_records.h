// SPDX-License-Identifier: Apache-2.0
//
// The record format of the Raft logs in the segment files (segment_files.h), and the in-memory
// state that the records build. Writing and replaying use the same Apply.
//
//     1 ballot      group:8 term:8 vote:8 commit:8
//     2 begin       group:8 index:8 term:8           discards all entries; the log resumes here
//     3 entry       group:8 index:8 term:8 data      replaces any entries from its index on
//     4 moved       group:8 index:8 term:8 data      an entry moved from an older segment
//     5 forget      group:8 index:8                  drops the entries up to and including index
//     6 extent      group:8 last:8 (first:8 term:8)*     the log's range and terms
//     7 mark        mark:8                           see StoredRaftLog::mark
//
// Each segment begins with a checkpoint: the mark, and the ballot and extent of each shard. An
// older segment is therefore needed only for its entries.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/disk/segment_files.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/files/store_bytes.h"

namespace belfry::replicas {

class RaftRecords {
 public:
  static std::string BallotRecord(GroupId group, const HardState& ballot);
  static std::string BeginRecord(GroupId group, RaftLog::Run begin);
  // These two return only the head of a record. The entry's data follows it.
  static std::string EntryHead(GroupId group, const LogEntry& entry);
  static std::string MovedHead(GroupId group, const LogEntry& entry);
  static std::string ForgetRecord(GroupId group, LogIndex through);
  static std::string MarkRecord(uint64_t mark);
  // Decodes an `entry` or `moved` record.
  static LogEntry DecodeEntry(std::string_view record);

  // Updates the state with a record; for an entry, the head is enough. Returns false if the record
  // contradicts the state.
  [[nodiscard]] bool Apply(std::string_view record, RecordPlace place);
  std::vector<std::string> Checkpoint() const;

  struct Group {
    RaftLog::Stored stored{};
    // Where each entry is stored, from begin() + 1 to stored.last.
    std::deque<RecordPlace> places{};

    // The index before the first entry.
    LogIndex begin() const { return stored.runs.front().first; }
  };
  const std::map<GroupId, Group>& groups() const { return groups_; }
  uint64_t mark() const { return mark_; }
  // Returns the size of the entries that are still in a log.
  uint64_t LiveBytes() const;
  uint64_t LiveBytesIn(uint32_t segment) const;
  // Returns false if a checkpoint lists entries for which no record was replayed.
  bool HasAllEntries() const { return !usage_.contains(0); }

 private:
  bool ApplyEntry(Group& group, LogIndex index, Term term, RecordPlace place);
  bool ApplyForget(Group& group, LogIndex through);
  bool ApplyExtent(Group& group, store::BytesReader& reader);
  // Drops the entries after `last`.
  void Truncate(Group& group, LogIndex last);
  void Count(RecordPlace place);
  void Release(RecordPlace place);

  std::map<GroupId, Group> groups_;
  uint64_t mark_ = 0;
  struct Usage {
    uint64_t entries = 0;
    uint64_t bytes = 0;
  };
  // Live entries by segment. Segment 0 counts those that are known only from a checkpoint.
  std::map<uint32_t, Usage> usage_;
};

}  // namespace belfry::replicas
