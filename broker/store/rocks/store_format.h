// SPDX-License-Identifier: Apache-2.0
//
// How a store on disk writes down what it keeps: keys and rows, their encoding and the checks on
// reading. The grammar stands in store_format.cc; tests/unit/broker/store/golden holds a store's
// rows byte for byte, so that no release changes it unaware.
//
// Threads: Immutable; functions of their arguments. Errors: Decode gives none for whatever is not
// exactly what Encode writes for that key; a flipped bit and a row of another key are both found.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/position.h"
#include "broker/core/message/record.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_topic.h"
#include "broker/core/replay/topic_settings.h"
#include "broker/store/log/idempotency_entry.h"
#include "broker/store/log/producer_window.h"

namespace belfry::store {

// Raised with every change that an older release would misread.
inline constexpr uint32_t kFormatVersion = 3;
// Of a store without topics that keep values, so that the release before can still open it.
inline constexpr uint32_t kFormatWithoutValues = 1;

using core::PastEpoch;

struct TopicRow {
  std::string name{};
  core::Epoch epoch = 0;
  core::TopicSettings settings{};
  core::Offset floor = 0;
  // Of all batches before the one in which the floor stands.
  uint64_t floor_bytes = 0;
  // The oldest first.
  std::vector<PastEpoch> past{};

  bool operator==(const TopicRow&) const = default;
};

// Where a topic ends: written with each of its batches.
struct EndRow {
  core::Offset head = 0;
  // Of all its batches that ever were.
  uint64_t bytes = 0;
  int64_t time_unix_us = 0;
  uint64_t commit = 0;
  // How many keys have a value.
  uint64_t values = 0;

  bool operator==(const EndRow&) const = default;
};

struct BatchHead {
  uint64_t topic = 0;
  core::Epoch epoch = 0;
  core::Offset base = 0;
  uint32_t count = 0;
  // Never earlier than that of the batch before.
  int64_t time_unix_us = 0;
  uint64_t commit = 0;
  // Of all batches of the topic before this one.
  uint64_t bytes_before = 0;

  core::Offset end() const { return base + count; }
  bool operator==(const BatchHead&) const = default;
};

// A batch as it was read: the records are views into what was decoded.
struct StoredBatch {
  BatchHead head{};
  std::string_view records{};
};

struct ProducerRow {
  // Counts the producer's batches on the topic from 1 on.
  uint64_t number = 0;
  // The highest sequence that had been pushed out when this one came in.
  uint64_t pushed_out = 0;
  // When it was stored.
  int64_t time_unix_us = 0;
  ProducerWindow::Batch batch{};
};

// Column family `batches`. The key of the batch with this base; of topics: from their first
// (inclusive) to the next topic's (exclusive) everything is theirs.
std::string BatchKey(uint64_t topic, core::Offset base);
bool DecodeBatchKey(std::string_view key, uint64_t* topic, core::Offset* base);
std::string EncodeBatch(const BatchHead& head, std::span<const Ref<core::Record>> records);
// The same of records that were decoded.
std::string EncodeBatch(const BatchHead& head, std::string_view records);
std::optional<StoredBatch> DecodeBatch(std::string_view key, std::string_view value);

// Column family `topics`.
std::string TopicKey(uint64_t topic);
std::string EndKey(uint64_t topic);
// The topic of a TopicKey; none for other keys.
std::optional<uint64_t> DecodeTopicKey(std::string_view key);
std::string EncodeTopic(std::string_view key, const TopicRow& row);
std::optional<TopicRow> DecodeTopic(std::string_view key, std::string_view value);
std::string EncodeEnd(std::string_view key, const EndRow& row);
std::optional<EndRow> DecodeEnd(std::string_view key, std::string_view value);

// Column family `producers`. All rows of a producer begin with its prefix, of a topic with the
// topic's.
std::string ProducerPrefix(uint64_t topic);
std::string ProducerPrefix(uint64_t topic, std::string_view producer);
std::string ProducerKey(uint64_t topic, std::string_view producer, uint64_t number);
// The prefix that a key begins with.
std::string_view ProducerOfKey(std::string_view key);
std::string EncodeProducer(std::string_view key, const ProducerRow& row);
std::optional<ProducerRow> DecodeProducer(std::string_view key, std::string_view value);
// An idempotency key has the row of a producer, which older releases copy and sweep unread.
struct IdempotencyRow {
  int64_t time_unix_us = 0;
  FirstPublish first{};
};
std::string IdempotencyRowKey(uint64_t topic, const core::IdempotencyKey::Name& name);
// The prefix of a topic's keys, which the name follows, and the first key after them.
std::pair<std::string, std::string> IdempotencyRowKeys(uint64_t topic);
bool IsIdempotencyRowKey(std::string_view key);
std::string EncodeIdempotency(std::string_view key, const IdempotencyRow& row);
std::optional<IdempotencyRow> DecodeIdempotency(std::string_view key, std::string_view value);

// Column family `state`.
inline constexpr std::string_view kFormatKey = "format";
inline constexpr std::string_view kCommitKey = "commit";
// Of releases that had no kTimesKey.
inline constexpr std::string_view kClockKey = "clock";
inline constexpr std::string_view kTopicKey = "topic";
// A row of storage_times.h.
inline constexpr std::string_view kTimesKey = "times";
// TopicStore::LossMarks.
inline constexpr std::string_view kLostKey = "lost";
inline constexpr std::string_view kLostAsyncKey = "lost-async";
// `format` holds the version and the id of the store, the others one number.
struct FormatRow {
  uint32_t version = 0;
  uint64_t store = 0;
};
std::string EncodeFormat(const FormatRow& row);
std::optional<FormatRow> DecodeFormat(std::string_view value);
std::string EncodeNumber(std::string_view key, uint64_t number);
std::optional<uint64_t> DecodeNumber(std::string_view key, std::string_view value);
// Of a log that came from another store.
std::string MovedKey(uint64_t topic);
// The topic of a MovedKey; none for other keys.
std::optional<uint64_t> DecodeMovedKey(std::string_view key);
std::string EncodeMoved(std::string_view key, const core::Moved& row);
std::optional<core::Moved> DecodeMoved(std::string_view key, std::string_view value);
// Of such a log: how far its times are ahead of the retention clock, a number, in µs.
std::string MovedAheadKey(uint64_t topic);
std::optional<uint64_t> DecodeMovedAheadKey(std::string_view key);
// What retention has removed of a log. Releases up to 0.4 raise the floor and leave this row.
struct RemovedRow {
  core::Offset floor = 0;
  // See ReplayTopic::begin.
  core::Offset begin = 0;
  core::Removed removed{};
};
std::string RemovedKey(uint64_t topic);
std::optional<uint64_t> DecodeRemovedKey(std::string_view key);
std::string EncodeRemoved(std::string_view key, const RemovedRow& row);
std::optional<RemovedRow> DecodeRemoved(std::string_view key, std::string_view value);
// As Moved::end: a part of the log is still to come.
constexpr core::Offset kStillArriving = std::numeric_limits<core::Offset>::max();
// Of a log that another store takes over: nothing is appended any more.
std::string SealedKey(uint64_t topic);
// None for other keys.
std::optional<uint64_t> DecodeSealedKey(std::string_view key);

// The value of a key: its latest message, which stands there in order of the offsets.
struct ValueRow {
  // µs since the Unix epoch; 0: it stays.
  int64_t expires_us = 0;
  // An encoded belfry.v1.Message.
  std::string_view message{};
};
std::string ValueKey(uint64_t topic, core::Offset offset);
// The offset of a ValueKey of this topic; none for other keys.
std::optional<core::Offset> DecodeValueKey(uint64_t topic, std::string_view key);
std::string EncodeValue(std::string_view key, const ValueRow& row);
std::optional<ValueRow> DecodeValue(std::string_view key, std::string_view value);
// Where the value of a key stands.
struct PlaceRow {
  core::Offset offset = 0;
  int64_t expires_us = 0;
};
std::string PlaceKey(uint64_t topic, std::string_view key);
std::string EncodePlace(std::string_view key, const PlaceRow& row);
std::optional<PlaceRow> DecodePlace(std::string_view key, std::string_view value);
// Of a value that expires, in order of the times; the row has the value's key.
struct DueKey {
  int64_t expires_us = 0;
  uint64_t topic = 0;
  core::Offset offset = 0;
};
std::string EncodeDueKey(const DueKey& due);
std::optional<DueKey> DecodeDueKey(std::string_view key);
// A recent change of a value. A message without payload removes the value.
struct JournalEntry {
  core::Offset offset = 0;
  int64_t expires_us = 0;
  std::string_view message{};
};
// `first`: the offset of the row's first change.
std::string JournalKey(uint64_t topic, core::Offset first);
std::string EncodeJournal(std::string_view key, std::span<const JournalEntry> changes);
std::optional<std::vector<JournalEntry>> DecodeJournal(std::string_view key,
                                                       std::string_view value);

}  // namespace belfry::store
