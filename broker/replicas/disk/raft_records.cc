// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/raft_records.h"

#include <initializer_list>
#include <utility>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {
namespace {

enum class RecordKind : uint8_t { kBallot = 1, kBegin, kEntry, kMoved, kForget, kExtent, kMark };

std::string RecordOf(RecordKind kind, std::initializer_list<uint64_t> numbers) {
  std::string record;
  store::PutNumber(record, static_cast<uint8_t>(kind));
  for (const uint64_t number : numbers) store::PutNumber(record, number);
  return record;
}

}  // namespace

std::string RaftRecords::BallotRecord(GroupId group, const HardState& ballot) {
  const MemberId vote = core::Mutated(core::Mutant::kVoteForgotten) ? 0 : ballot.vote;
  return RecordOf(RecordKind::kBallot, {group, ballot.term, vote, ballot.commit});
}

std::string RaftRecords::BeginRecord(GroupId group, RaftLog::Run begin) {
  return RecordOf(RecordKind::kBegin, {group, begin.first, begin.term});
}

std::string RaftRecords::EntryHead(GroupId group, const LogEntry& entry) {
  return RecordOf(RecordKind::kEntry, {group, entry.index, entry.term});
}

std::string RaftRecords::MovedHead(GroupId group, const LogEntry& entry) {
  return RecordOf(RecordKind::kMoved, {group, entry.index, entry.term});
}

std::string RaftRecords::ForgetRecord(GroupId group, LogIndex through) {
  return RecordOf(RecordKind::kForget, {group, through});
}

std::string RaftRecords::MarkRecord(uint64_t mark) {
  return RecordOf(RecordKind::kMark, {core::Mutated(core::Mutant::kMarkForgotten) ? 0 : mark});
}

LogEntry RaftRecords::DecodeEntry(std::string_view record) {
  store::BytesReader reader(record);
  reader.TakeBytes(sizeof(RecordKind) + sizeof(GroupId));
  return {.index = reader.Take<uint64_t>(), .term = reader.Take<uint64_t>(), .data = reader.rest()};
}

std::vector<std::string> RaftRecords::Checkpoint() const {
  std::vector<std::string> records = {MarkRecord(mark_)};
  for (const auto& [id, group] : groups_) {
    records.push_back(BallotRecord(id, group.stored.ballot));
    std::string extent = RecordOf(RecordKind::kExtent, {id, group.stored.last});
    for (const RaftLog::Run& run : group.stored.runs) {
      store::PutNumber(extent, run.first);
      store::PutNumber(extent, run.term);
    }
    records.push_back(std::move(extent));
  }
  return records;
}

bool RaftRecords::Apply(std::string_view record, RecordPlace place) {
  store::BytesReader reader(record);
  const auto number = [&reader] { return reader.Take<uint64_t>(); };
  const auto kind = static_cast<RecordKind>(reader.Take<uint8_t>());
  if (kind == RecordKind::kMark) {
    mark_ = number();
    return reader.complete();
  }
  Group& group = groups_[number()];
  switch (kind) {
    case RecordKind::kBallot:
      group.stored.ballot = {.term = number(), .vote = number(), .commit = number()};
      return reader.complete();
    case RecordKind::kBegin:
      Truncate(group, group.begin());
      group.stored.runs = {{.first = number(), .term = number()}};
      group.stored.last = group.begin();
      return reader.complete();
    case RecordKind::kEntry: {
      const LogEntry entry = DecodeEntry(record);
      return ApplyEntry(group, entry.index, entry.term, place);
    }
    case RecordKind::kMoved: {
      const LogEntry entry = DecodeEntry(record);
      if (entry.index == group.begin() || !group.stored.Has(entry.index, entry.term)) return false;
      Release(std::exchange(group.places[entry.index - group.begin() - 1], place));
      Count(place);
      return true;
    }
    case RecordKind::kForget:
      return ApplyForget(group, number());
    case RecordKind::kExtent:
      return ApplyExtent(group, reader);
    default:
      return false;
  }
}

bool RaftRecords::ApplyEntry(Group& group, LogIndex index, Term term, RecordPlace place) {
  if (index <= group.begin() || index > group.stored.last + 1) return false;
  Truncate(group, index - 1);
  std::vector<RaftLog::Run>& runs = group.stored.runs;
  if (term != runs.back().term) runs.push_back({.first = index, .term = term});
  group.stored.last = index;
  group.places.push_back(place);
  Count(place);
  return true;
}

bool RaftRecords::ApplyForget(Group& group, LogIndex through) {
  if (through <= group.begin() || through > group.stored.last) return false;
  for (LogIndex index = group.begin(); index < through; ++index) {
    Release(group.places.front());
    group.places.pop_front();
  }
  std::vector<RaftLog::Run>& runs = group.stored.runs;
  while (runs.size() > 1 && runs[1].first <= through) runs.erase(runs.begin());
  runs.front().first = through;
  return true;
}

bool RaftRecords::ApplyExtent(Group& group, store::BytesReader& reader) {
  const auto last = reader.Take<uint64_t>();
  std::vector<RaftLog::Run> runs;
  while (!reader.rest().empty()) {
    runs.push_back({.first = reader.Take<uint64_t>(), .term = reader.Take<uint64_t>()});
  }
  if (!reader.good() || runs.empty() || last < runs.front().first) return false;
  // Older segments have already built this state, so only compare.
  if (!group.places.empty())
    return group.begin() == runs.front().first && group.stored.last == last;
  group.stored.runs = std::move(runs);
  group.stored.last = last;
  // Later records move these entries, or remove them.
  group.places.resize(last - group.begin());
  for (const RecordPlace& place : group.places) Count(place);
  return true;
}

void RaftRecords::Truncate(Group& group, LogIndex last) {
  for (; group.stored.last > last; --group.stored.last) {
    Release(group.places.back());
    group.places.pop_back();
  }
  std::vector<RaftLog::Run>& runs = group.stored.runs;
  while (runs.size() > 1 && runs.back().first > last) runs.pop_back();
}

uint64_t RaftRecords::LiveBytes() const {
  uint64_t bytes = 0;
  for (const auto& [segment, usage] : usage_) bytes += usage.bytes;
  return bytes;
}

uint64_t RaftRecords::LiveBytesIn(uint32_t segment) const {
  const auto found = usage_.find(segment);
  return found == usage_.end() ? 0 : found->second.bytes;
}

void RaftRecords::Count(RecordPlace place) {
  Usage& usage = usage_[place.segment];
  ++usage.entries;
  usage.bytes += place.size;
}

void RaftRecords::Release(RecordPlace place) {
  Usage& usage = usage_.at(place.segment);
  usage.bytes -= place.size;
  if (--usage.entries == 0) usage_.erase(place.segment);
}

}  // namespace belfry::replicas
