// SPDX-License-Identifier: Apache-2.0
//
// Every kind of row in a store, and what becomes of it when its topic moves, is deleted or is
// backed up. A new kind needs an entry here; row_kinds_test.cc checks each column against a real
// store. The grammar of the rows is in store_format.cc.
//
// Threads: Immutable.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/row_eraser.h"
#include "broker/store/rocks/store_format.h"

namespace belfry::store {

inline constexpr std::string_view kTopicPrefix = "T";
inline constexpr std::string_view kEndPrefix = "E";
inline constexpr std::string_view kMovedPrefix = "moved";
inline constexpr std::string_view kMovedAheadPrefix = "ahead";
inline constexpr std::string_view kRemovedPrefix = "removed";
inline constexpr std::string_view kSealedPrefix = "sealed";
inline constexpr std::string_view kValuePrefix = "value";
inline constexpr std::string_view kPlacePrefix = "place";
inline constexpr std::string_view kDuePrefix = "due";
inline constexpr std::string_view kJournalPrefix = "recent";
inline constexpr std::string_view kGonePrefix = "gone";
inline constexpr std::string_view kCellPrefix = "cell";
inline constexpr std::string_view kEraKey = "era";
inline constexpr std::string_view kEraRulesKey = "era-rules";
inline constexpr std::string_view kEraDiskKey = "era-disk";

struct RowKind {
  enum class Family : uint8_t { kBatches, kTopics, kProducers, kState };
  // What follows the prefix in a key.
  enum class Key : uint8_t { kNothing, kTopicId, kTopicIdAndMore, kOther };
  enum class Move : uint8_t {
    kCopied,
    // The new store writes its own, from the rows that it receives.
    kDerived,
    // It describes the old store.
    kStays,
  };
  enum class Erased : uint8_t { kWithLog, kWithEntries, kWithName, kWhenDue, kNever };
  // A node's backup has its whole store. A cluster's has several stores, which a restore merges by
  // moving their topics.
  enum class Backup : uint8_t { kAlways, kOfNode };

  Family family;
  std::string_view prefix;
  Key key;
  Move move;
  Erased erased;
  Backup backup;

  rocksdb::ColumnFamilyHandle* FamilyIn(RocksStore& store) const;
};

inline constexpr auto kRowKinds = [] {
  using enum RowKind::Family;
  using enum RowKind::Key;
  using enum RowKind::Move;
  using enum RowKind::Erased;
  using enum RowKind::Backup;
  return std::to_array<RowKind>({
      {kTopics, kTopicPrefix, kTopicId, kCopied, kWithLog, kAlways},
      {kTopics, kEndPrefix, kTopicId, kCopied, kWithLog, kAlways},
      {kBatches, "", kTopicIdAndMore, kCopied, kWithLog, kAlways},
      // Idempotency keys are among them.
      {kProducers, "", kTopicIdAndMore, kCopied, kWithLog, kAlways},
      {kState, kRemovedPrefix, kTopicId, kDerived, kWithLog, kAlways},
      {kState, kMovedPrefix, kTopicId, kDerived, kWithLog, kAlways},
      {kState, kMovedAheadPrefix, kTopicId, kDerived, kWithLog, kAlways},
      {kState, kSealedPrefix, kTopicId, kStays, kWithLog, kOfNode},
      {kState, kValuePrefix, kTopicIdAndMore, kCopied, kWithEntries, kAlways},
      {kState, kPlacePrefix, kTopicIdAndMore, kDerived, kWithEntries, kAlways},
      // Its entries arrive as values.
      {kState, kJournalPrefix, kTopicIdAndMore, kStays, kWithEntries, kOfNode},
      // Those of ephemeral keys are never due, and go with the entries.
      {kState, kDuePrefix, kOther, kDerived, kWhenDue, kAlways},
      {kState, kGonePrefix, kOther, kCopied, kWithName, kAlways},
      {kState, kCellPrefix, kOther, kDerived, kNever, kAlways},

      {kState, kFormatKey, kNothing, kDerived, kNever, kAlways},
      {kState, kCommitKey, kNothing, kDerived, kNever, kAlways},
      {kState, kTimesKey, kNothing, kDerived, kNever, kAlways},
      {kState, kClockKey, kNothing, kStays, kNever, kOfNode},
      {kState, kTopicKey, kNothing, kStays, kNever, kOfNode},
      {kState, kLostKey, kNothing, kStays, kNever, kOfNode},
      {kState, kLostAsyncKey, kNothing, kStays, kNever, kOfNode},
      {kState, kEraKey, kNothing, kStays, kNever, kOfNode},
      {kState, kEraRulesKey, kNothing, kStays, kNever, kOfNode},
      {kState, kEraDiskKey, kNothing, kStays, kNever, kOfNode},

      // Of the store's owner (broker/replicas): TopicStore::Keep, and a replica's place in its
      // shard.
      {kState, "settled", kOther, kStays, kNever, kOfNode},
      {kState, "given", kNothing, kStays, kNever, kOfNode},
      {kState, "settings", kNothing, kStays, kNever, kOfNode},
      {kState, "applied", kOther, kStays, kNever, kOfNode},
      {kState, "members", kNothing, kStays, kNever, kOfNode},
  });
}();

// Deletes the topic's rows of the kinds that are erased `when`: with its log, or with its entries.
void EraseRows(RowEraser& rows, uint64_t topic, RowKind::Erased when);

}  // namespace belfry::store
