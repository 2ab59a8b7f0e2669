// SPDX-License-Identifier: Apache-2.0
//
// What may be trusted of a store that was opened, and what may not: the rule, apart from the files.
//
// A topic keeps its epoch only if every commit that somebody may have seen in it is provably here:
//
//     the end was clean           the tip says so, and the store stands where the tip stands
//     otherwise, synced topics    the store reaches the tip, and what VisibleFile saw synced; the
//                                 log was whole
//     otherwise, async topics     besides: VisibleFile is there, and the store reaches all it saw
//
// kill -9 keeps the page cache, and with it every write of the process; VisibleFile, in memory too,
// survives with it and proves it. A power cut takes both: no proof, and topics with durability
// async get a new epoch, also those in which nothing was lost. Without a tip that can be read,
// or in a copy of the directory, nothing is proven at all.
//
// Threads: Immutable; functions of their arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/store/recovery/tip_file.h"
#include "broker/store/recovery/visible_file.h"

namespace belfry::store {

struct Evidence {
  uint64_t store = 0;
  // The commit sequence that the store stands at.
  uint64_t sequence = 0;
  // Its log was damaged before its end.
  bool cut = false;
  bool is_copy = false;
  std::optional<Tip> tip{};
  std::optional<Visible> visible{};
};

struct Findings {
  bool synced_whole = false;
  bool async_whole = false;
  // Why not; empty if all is whole.
  std::string_view reason{};
};

inline Findings Judge(const Evidence& evidence) {
  if (evidence.cut) return {false, false, "the write-ahead log was damaged"};
  if (evidence.is_copy) return {false, false, "the directory is a copy; see belfry adopt --help"};
  if (!evidence.tip) return {false, false, "the tip file is missing or damaged"};
  const Tip& tip = *evidence.tip;
  if (tip.store != evidence.store) return {false, false, "the tip file belongs to another store"};
  if (evidence.sequence < tip.sequence) return {false, false, "the store is behind its tip file"};
  if (evidence.visible && evidence.sequence < evidence.visible->synced) {
    return {false, false, "the store is behind what readers have seen"};
  }
  const bool all_seen = evidence.visible && evidence.sequence >= evidence.visible->sequence;
  if (evidence.visible && !all_seen) {
    return {true, false, "unsynced commits that readers had seen are lost"};
  }
  const bool clean = tip.clean && tip.sequence == evidence.sequence;
  if (clean || all_seen) return {true, true, {}};
  return {true, false, "unsynced commits may have been lost"};
}

}  // namespace belfry::store
