// SPDX-License-Identifier: Apache-2.0
//
// belfry.peer.v1.RecordsFrame by hand: what carries every record from broker to broker is written
// from records where they are, and read where it arrived. Everything else between brokers uses
// generated code; a test holds the two against each other.
//
// What a link carries has one order: each record, and each gap between them, takes a sequence. In a
// frame the gap, if there is one, comes first.
//
// Threads: Confined to its owner. Ownership: views point into the frame. Fails: Parse says what is
// malformed; the connection is of no use then.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/message/cut.h"
#include "broker/core/message/gap.h"
#include "broker/core/message/position.h"
#include "broker/core/message/record.h"
#include "common/status.h"
#include "common/wire/wire_reader.h"

namespace belfry::cluster {

struct OutgoingRecords {
  // Of the first thing in the frame.
  uint64_t first_sequence = 0;
  uint64_t interest_version = 0;
  // None: nothing was lost before the records.
  const core::Gap* gap = nullptr;
  std::span<const Ref<const core::Record>> records{};
  core::Cut cut = 0;
};
void WriteRecordsFrame(PeerWriter& to, const OutgoingRecords& frame);

class IncomingRecords {
 public:
  // Replaces what was parsed before, and keeps its memory.
  Status Parse(std::string_view frame);

  uint64_t first_sequence() const { return first_sequence_; }
  uint64_t interest_version() const { return interest_version_; }
  core::Cut cut() const { return cut_; }
  const std::optional<core::Gap>& gap() const { return gap_; }
  uint32_t records() const { return records_; }
  // The sender stops, planned, for this reason.
  const std::optional<std::string>& goodbye() const { return goodbye_; }

  // visit(std::string_view record, const core::Position& position) for each, in order, until it
  // returns false. A live record's position is {}.
  template <class Visit>
  void ForEachRecord(Visit&& visit) const;

 private:
  struct Run {
    core::Position base;
    uint32_t count = 0;
    uint32_t first_index = 0;
  };
  static constexpr uint32_t kRecordsField = 4;

  static bool ParseRun(std::string_view bytes, Run* run);
  Status ParseGap(std::string_view bytes);
  Status CheckRuns() const;

  std::string_view frame_;
  uint64_t first_sequence_ = 0;
  uint64_t interest_version_ = 0;
  core::Cut cut_ = 0;
  std::optional<core::Gap> gap_;
  std::optional<std::string> goodbye_;
  uint32_t records_ = 0;
  std::vector<Run> runs_;
};

// The last frame of a link: this node stops, planned, and nothing is lost.
void WriteGoodbye(PeerConnection& to, std::string_view reason);
void WriteRecordsAck(PeerConnection& to, uint64_t received_through);

template <class Visit>
void IncomingRecords::ForEachRecord(Visit&& visit) const {
  // Parse has been over all of it.
  wire::WireReader reader(frame_);
  auto run = runs_.begin();
  uint32_t index = 0;
  uint32_t field;
  wire::WireType type;
  while (index < records_ && reader.ReadTag(&field, &type)) {
    if (field != kRecordsField) {
      reader.Skip(type);
      continue;
    }
    std::string_view record;
    reader.ReadBytes(&record);
    core::Position position;
    if (run != runs_.end() && index >= run->first_index) {
      position = {run->base.epoch, run->base.offset + (index - run->first_index)};
      if (index - run->first_index + 1 == run->count) ++run;
    }
    if (!visit(record, position)) return;
    ++index;
  }
}

}  // namespace belfry::cluster
