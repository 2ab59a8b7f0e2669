// SPDX-License-Identifier: Apache-2.0
//
// The grammar. Version 2 adds values of keys, and version 3 their journal; a store without values
// stays at version 1. Numbers are unsigned, fixed width, the highest byte first; times are µs
// since the Unix epoch, ages ns.
//
//   column family batches: what was published
//     key      = topic:8 base:8
//     value    = version:1(=1) 0:3 topic:8 epoch:8 base:8 count:4 time:8 commit:8 bytes_before:8
//                checksum:8 records
//     records  = (0x12 varint(size) record)*count     as in belfry.v1.Deliver.messages
//     checksum = XXH3-64 of all of the value before it, then of the records (seeded by the first)
//
//   column family topics
//     key      = "T" topic:8
//     row      = epoch:8 kind:1 replay:1 durability:1 retain_age:8 retain_bytes:8
//                retain_messages:8 floor:8 floor_bytes:8 past:2 (epoch:8 end:8)*past
//                name_size:2 name [keys:4]
//                kind is 1 if it ends with the setting `keys`, otherwise 0
//                replay is none while the settings do not ask for the log: what is published then
//                is not in it, so that it goes on in another epoch
//     key      = "E" topic:8
//     row      = head:8 bytes:8 time:8 commit:8 [values:8]     keys with a value, unless 0
//
//   column family producers: the last 256 batches of each, in a ring
//     key      = topic:8 size:2 producer slot:1       slot = number mod 256
//     row      = number:8 pushed_out:8 time:8 base:8 runs:4 (first:8 count:4)*runs
//     An idempotency key is the producer "K" name:16 with one batch. Its pushed_out is the sum, and
//     its one run has the content digest as first, and a count of 1 if there is a sum, otherwise 0.
//     Its number is 257 if a user chose the key (core::IdempotencyKey), otherwise 1.
//
//   column family state
//     "format"   = version:4 store:8
//     "commit"   = the commit sequence of what stands here:8
//     "clock"    = the retention clock, µs:8          read if there is no "times"
//     "times"    = storage_times.h
//     "topic"    = the last topic id that was given when a topic was deleted last:8
//     "moved" topic:8 = store:8 end:8 commit:8        core::Moved
//     "ahead" topic:8 = µs:8                          of a log that moved here: its times are so
//                                                     far ahead of the retention clock
//     "sealed" topic:8 = 1:8                          another store takes the log over
//     "removed" topic:8 = floor:8 begin:8 (commit:8 time:8)*2 since:8       RemovedRow
//     "lost", "lost-async" = sequence:8               the loss marks
//     "gone" name = epoch:8 head:8 commit:8 time:8 [since:8 begin:8 era:8 [store:8]]
//                                                     of a forgotten log: forgotten_rows.h
//     "cell" number:4 = commit:8 time:8 [since:8]     of their summary: forgotten_logs.h
//     "era" = random:8                                forgotten_rows.h
//     "era-rules", "era-disk" = digest:8              TopicStore::Placement
//     "value" topic:8 offset:8 = expires:8 message    of a key: its latest message
//     "place" topic:8 key = offset:8 expires:8        where that stands
//     "due" expires:8 topic:8 offset:8 = key          of a value that expires
//     "recent" topic:8 first:8 = (offset:8 expires:8 size:4 message)+
//                                                     the journal: changes of values that have none
//                                                     of the three rows; the last of a key counts
//
//   Every row but a batch stands as: row checksum:8, XXH3-64 of key and row. A release that finds a
//   higher version in "format" refuses the store.
#include "broker/store/rocks/store_format.h"

#include <algorithm>
#include <utility>

#include "broker/core/replay/record_batch.h"
#include "broker/store/files/store_bytes.h"
#include "broker/store/rocks/row_kinds.h"
#include "broker/store/rocks/store_seal.h"
#include "common/check.h"

namespace belfry::store {
namespace {

constexpr uint8_t kBatchVersion = 1;
constexpr size_t kBatchHeadSize = 4 + 8 * 3 + 4 + 8 * 3;
constexpr size_t kChecksumSize = 8;
// The id of a real producer has 16 bytes, so it cannot be this tag with a name.
constexpr std::string_view kIdempotencyTag = "K";
// It has the slot of the number 1.
constexpr uint64_t kChosenKeyNumber = 257;

// A key of one topic.
std::string KeyOf(std::string_view prefix, uint64_t topic) {
  std::string key(prefix);
  PutNumber(key, topic);
  return key;
}

std::optional<uint64_t> TopicOf(std::string_view prefix, std::string_view key) {
  if (!key.starts_with(prefix)) return std::nullopt;
  BytesReader reader(key.substr(prefix.size()));
  const auto topic = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return topic;
}

// With room for the records, which `write` puts there; returns where they end.
template <class Write>
std::string EncodeWith(const BatchHead& head, size_t bytes, const Write& write) {
  const size_t size = kBatchHeadSize + kChecksumSize + bytes;
  std::string value;
  value.reserve(size);
  PutNumber<uint32_t>(value, uint32_t{kBatchVersion} << 24);
  PutNumber(value, head.topic);
  PutNumber(value, head.epoch);
  PutNumber(value, head.base);
  PutNumber(value, head.count);
  PutNumber(value, static_cast<uint64_t>(head.time_unix_us));
  PutNumber(value, head.commit);
  PutNumber(value, head.bytes_before);
  BELFRY_CHECK(value.size() == kBatchHeadSize);
  const uint64_t head_hash = SealHash(value);
  value.resize(size);
  char* const end = write(value.data() + kBatchHeadSize + kChecksumSize);
  BELFRY_CHECK(end == value.data() + size);
  std::string checksum;
  PutNumber(checksum,
            SealHash(std::string_view(value).substr(kBatchHeadSize + kChecksumSize), head_hash));
  value.replace(kBatchHeadSize, kChecksumSize, checksum);
  return value;
}

}  // namespace

std::string BatchKey(uint64_t topic, core::Offset base) {
  std::string key;
  PutNumber(key, topic);
  PutNumber(key, base);
  return key;
}

bool DecodeBatchKey(std::string_view key, uint64_t* topic, core::Offset* base) {
  BytesReader reader(key);
  *topic = reader.Take<uint64_t>();
  *base = reader.Take<uint64_t>();
  return reader.complete();
}

std::string EncodeBatch(const BatchHead& head, std::span<const Ref<core::Record>> records) {
  BELFRY_CHECK(head.count == records.size());
  return EncodeWith(head, core::FramedBytesOf(records),
                    [&](char* out) { return core::WriteFramed(records, out); });
}

std::string EncodeBatch(const BatchHead& head, std::string_view records) {
  return EncodeWith(head, records.size(),
                    [&](char* out) { return std::copy(records.begin(), records.end(), out); });
}

std::optional<StoredBatch> DecodeBatch(std::string_view key, std::string_view value) {
  BytesReader reader(value);
  StoredBatch batch;
  const auto version = reader.Take<uint32_t>();
  batch.head.topic = reader.Take<uint64_t>();
  batch.head.epoch = reader.Take<uint64_t>();
  batch.head.base = reader.Take<uint64_t>();
  batch.head.count = reader.Take<uint32_t>();
  batch.head.time_unix_us = static_cast<int64_t>(reader.Take<uint64_t>());
  batch.head.commit = reader.Take<uint64_t>();
  batch.head.bytes_before = reader.Take<uint64_t>();
  const auto checksum = reader.Take<uint64_t>();
  batch.records = reader.rest();
  if (!reader.good() || version != uint32_t{kBatchVersion} << 24) return std::nullopt;
  if (checksum != SealHash(batch.records, SealHash(value.substr(0, kBatchHeadSize))))
    return std::nullopt;
  uint64_t topic;
  core::Offset base;
  if (!DecodeBatchKey(key, &topic, &base)) return std::nullopt;
  if (topic != batch.head.topic || base != batch.head.base) return std::nullopt;
  return batch;
}

std::string TopicKey(uint64_t topic) {
  std::string key(kTopicPrefix);
  PutNumber(key, topic);
  return key;
}

std::string EndKey(uint64_t topic) {
  std::string key(kEndPrefix);
  PutNumber(key, topic);
  return key;
}

std::optional<uint64_t> DecodeTopicKey(std::string_view key) {
  if (!key.starts_with('T')) return std::nullopt;
  BytesReader reader(key.substr(1));
  const auto topic = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return topic;
}

std::string EncodeTopic(std::string_view key, const TopicRow& row) {
  std::string out;
  PutNumber(out, row.epoch);
  PutNumber<uint8_t>(out, row.settings.keys == 0 ? 0 : 1);
  PutNumber(out, static_cast<uint8_t>(row.settings.replay));
  PutNumber(out, static_cast<uint8_t>(row.settings.durability));
  PutNumber(out, static_cast<uint64_t>(row.settings.retain_age.count()));
  PutNumber(out, row.settings.retain_bytes);
  PutNumber(out, row.settings.retain_messages);
  PutNumber(out, row.floor);
  PutNumber(out, row.floor_bytes);
  PutNumber(out, static_cast<uint16_t>(row.past.size()));
  for (const PastEpoch& past : row.past) {
    PutNumber(out, past.epoch);
    PutNumber(out, past.end);
  }
  PutNumber(out, static_cast<uint16_t>(row.name.size()));
  out += row.name;
  if (row.settings.keys != 0) PutNumber(out, row.settings.keys);
  return Seal(key, std::move(out));
}

std::optional<TopicRow> DecodeTopic(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  TopicRow row;
  row.epoch = reader.Take<uint64_t>();
  const auto kind = reader.Take<uint8_t>();
  const auto replay = reader.Take<uint8_t>();
  const auto durability = reader.Take<uint8_t>();
  row.settings.retain_age = Duration(static_cast<int64_t>(reader.Take<uint64_t>()));
  row.settings.retain_bytes = reader.Take<uint64_t>();
  row.settings.retain_messages = reader.Take<uint64_t>();
  row.floor = reader.Take<uint64_t>();
  row.floor_bytes = reader.Take<uint64_t>();
  const auto past = reader.Take<uint16_t>();
  for (uint16_t i = 0; i < past && reader.good(); ++i) {
    const auto epoch = reader.Take<uint64_t>();
    row.past.push_back({.epoch = epoch, .end = reader.Take<uint64_t>()});
  }
  row.name = reader.TakeBytes(reader.Take<uint16_t>());
  if (kind == 1) row.settings.keys = reader.Take<uint32_t>();
  if (!reader.complete() || row.epoch == 0 || kind > 1) return std::nullopt;
  // So that nothing else is encoded to these bytes.
  if (kind == 1 && row.settings.keys == 0) return std::nullopt;
  if (replay > static_cast<uint8_t>(core::ReplayKind::kDisk)) return std::nullopt;
  if (durability > static_cast<uint8_t>(core::Durability::kAsync)) return std::nullopt;
  row.settings.replay = static_cast<core::ReplayKind>(replay);
  row.settings.durability = static_cast<core::Durability>(durability);
  return row;
}

std::string EncodeEnd(std::string_view key, const EndRow& row) {
  std::string out;
  PutNumber(out, row.head);
  PutNumber(out, row.bytes);
  PutNumber(out, static_cast<uint64_t>(row.time_unix_us));
  PutNumber(out, row.commit);
  if (row.values != 0) PutNumber(out, row.values);
  return Seal(key, std::move(out));
}

std::optional<EndRow> DecodeEnd(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  EndRow row;
  row.head = reader.Take<uint64_t>();
  row.bytes = reader.Take<uint64_t>();
  row.time_unix_us = static_cast<int64_t>(reader.Take<uint64_t>());
  row.commit = reader.Take<uint64_t>();
  if (!reader.rest().empty()) {
    row.values = reader.Take<uint64_t>();
    if (row.values == 0) return std::nullopt;
  }
  if (!reader.complete()) return std::nullopt;
  return row;
}

std::string ProducerPrefix(uint64_t topic) {
  std::string prefix;
  PutNumber(prefix, topic);
  return prefix;
}

std::string ProducerPrefix(uint64_t topic, std::string_view producer) {
  std::string prefix = ProducerPrefix(topic);
  PutNumber(prefix, static_cast<uint16_t>(producer.size()));
  prefix += producer;
  return prefix;
}

std::string ProducerKey(uint64_t topic, std::string_view producer, uint64_t number) {
  std::string key = ProducerPrefix(topic, producer);
  PutNumber(key, static_cast<uint8_t>(number % ProducerWindow::kBatches));
  return key;
}

std::string_view ProducerOfKey(std::string_view key) { return key.substr(0, key.size() - 1); }

std::string EncodeProducer(std::string_view key, const ProducerRow& row) {
  std::string out;
  PutNumber(out, row.number);
  PutNumber(out, row.pushed_out);
  PutNumber(out, static_cast<uint64_t>(row.time_unix_us));
  PutNumber(out, row.batch.base);
  PutNumber(out, static_cast<uint32_t>(row.batch.sequences.size()));
  for (const core::SequenceRun& run : row.batch.sequences) {
    PutNumber(out, run.first);
    PutNumber(out, run.count);
  }
  return Seal(key, std::move(out));
}

std::optional<ProducerRow> DecodeProducer(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  ProducerRow row;
  row.number = reader.Take<uint64_t>();
  row.pushed_out = reader.Take<uint64_t>();
  row.time_unix_us = static_cast<int64_t>(reader.Take<uint64_t>());
  row.batch.base = reader.Take<uint64_t>();
  const auto runs = reader.Take<uint32_t>();
  for (uint32_t i = 0; i < runs && reader.good(); ++i) {
    const auto first = reader.Take<uint64_t>();
    row.batch.sequences.push_back({.first = first, .count = reader.Take<uint32_t>()});
  }
  if (!reader.complete()) return std::nullopt;
  return row;
}

std::string IdempotencyRowKey(uint64_t topic, const core::IdempotencyKey::Name& name) {
  return ProducerKey(topic, std::string(kIdempotencyTag).append(name.data(), name.size()), 1);
}

std::pair<std::string, std::string> IdempotencyRowKeys(uint64_t topic) {
  std::string first = IdempotencyRowKey(topic, {});
  first.resize(first.size() - sizeof(core::IdempotencyKey::Name) - 1);
  std::string end = first;
  ++end.back();
  return {first, end};
}

bool IsIdempotencyRowKey(std::string_view key) {
  BytesReader reader(key);
  reader.Take<uint64_t>();
  const std::string_view producer = reader.TakeBytes(reader.Take<uint16_t>());
  return producer.size() == kIdempotencyTag.size() + sizeof(core::IdempotencyKey::Name) &&
         producer.starts_with(kIdempotencyTag);
}

std::string EncodeIdempotency(std::string_view key, const IdempotencyRow& row) {
  const core::SequenceRun run = {.first = row.first.content, .count = row.first.sum ? 1U : 0U};
  return EncodeProducer(key, {.number = row.first.is_chosen ? kChosenKeyNumber : 1,
                              .pushed_out = static_cast<uint64_t>(row.first.sum.value_or(0)),
                              .time_unix_us = row.time_unix_us,
                              .batch = {.sequences = {run}, .base = row.first.offset}});
}

std::optional<IdempotencyRow> DecodeIdempotency(std::string_view key, std::string_view value) {
  const std::optional<ProducerRow> producer = DecodeProducer(key, value);
  if (!producer || producer->batch.sequences.size() != 1) return std::nullopt;
  const core::SequenceRun& run = producer->batch.sequences.front();
  IdempotencyRow row = {.time_unix_us = producer->time_unix_us,
                        .first = {.content = run.first, .offset = producer->batch.base}};
  row.first.is_chosen = producer->number == kChosenKeyNumber;
  if (run.count != 0) row.first.sum = static_cast<int64_t>(producer->pushed_out);
  return row;
}

std::string EncodeFormat(const FormatRow& row) {
  std::string out;
  PutNumber(out, row.version);
  PutNumber(out, row.store);
  return Seal(kFormatKey, std::move(out));
}

std::optional<FormatRow> DecodeFormat(std::string_view value) {
  const auto bytes = Unseal(kFormatKey, value);
  if (!bytes) return std::nullopt;
  // A later release may write more behind the first two.
  BytesReader reader(*bytes);
  FormatRow row;
  row.version = reader.Take<uint32_t>();
  row.store = reader.Take<uint64_t>();
  if (!reader.good()) return std::nullopt;
  return row;
}

std::string MovedKey(uint64_t topic) { return KeyOf(kMovedPrefix, topic); }
std::optional<uint64_t> DecodeMovedKey(std::string_view key) { return TopicOf(kMovedPrefix, key); }
std::string MovedAheadKey(uint64_t topic) { return KeyOf(kMovedAheadPrefix, topic); }
std::optional<uint64_t> DecodeMovedAheadKey(std::string_view key) {
  return TopicOf(kMovedAheadPrefix, key);
}
std::string SealedKey(uint64_t topic) { return KeyOf(kSealedPrefix, topic); }
std::optional<uint64_t> DecodeSealedKey(std::string_view key) {
  return TopicOf(kSealedPrefix, key);
}

std::string EncodeMoved(std::string_view key, const core::Moved& row) {
  std::string out;
  PutNumber(out, row.store);
  PutNumber(out, row.end);
  PutNumber(out, row.commit);
  return Seal(key, std::move(out));
}

std::optional<core::Moved> DecodeMoved(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  core::Moved row;
  row.store = reader.Take<uint64_t>();
  row.end = reader.Take<uint64_t>();
  row.commit = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return row;
}

std::string RemovedKey(uint64_t topic) { return KeyOf(kRemovedPrefix, topic); }
std::optional<uint64_t> DecodeRemovedKey(std::string_view key) {
  return TopicOf(kRemovedPrefix, key);
}

std::string EncodeRemoved(std::string_view key, const RemovedRow& row) {
  const core::Removed& removed = row.removed;
  std::string out;
  for (const uint64_t number :
       {row.floor, row.begin, removed.first.commit, removed.first.time_unix_us, removed.last.commit,
        removed.last.time_unix_us, removed.since}) {
    PutNumber(out, number);
  }
  return Seal(key, std::move(out));
}

std::optional<RemovedRow> DecodeRemoved(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  const auto take = [&reader] { return reader.Take<uint64_t>(); };
  const RemovedRow row = {take(), take(), {{take(), take()}, {take(), take()}, take()}};
  if (!reader.complete()) return std::nullopt;
  return row;
}

std::string ValueKey(uint64_t topic, core::Offset offset) {
  std::string key = KeyOf(kValuePrefix, topic);
  PutNumber(key, offset);
  return key;
}

std::optional<core::Offset> DecodeValueKey(uint64_t topic, std::string_view key) {
  const std::string prefix = KeyOf(kValuePrefix, topic);
  if (!key.starts_with(prefix)) return std::nullopt;
  BytesReader reader(key.substr(prefix.size()));
  const auto offset = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return offset;
}

std::string EncodeValue(std::string_view key, const ValueRow& row) {
  std::string out;
  out.reserve(row.message.size() + 2 * sizeof(uint64_t));
  PutNumber(out, static_cast<uint64_t>(row.expires_us));
  out += row.message;
  return Seal(key, std::move(out));
}

std::optional<ValueRow> DecodeValue(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  const ValueRow row{.expires_us = static_cast<int64_t>(reader.Take<uint64_t>()),
                     .message = reader.rest()};
  if (!reader.good()) return std::nullopt;
  return row;
}

std::string PlaceKey(uint64_t topic, std::string_view key) {
  return KeyOf(kPlacePrefix, topic) + std::string(key);
}

std::string EncodePlace(std::string_view key, const PlaceRow& row) {
  std::string out;
  PutNumber(out, row.offset);
  PutNumber(out, static_cast<uint64_t>(row.expires_us));
  return Seal(key, std::move(out));
}

std::optional<PlaceRow> DecodePlace(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  PlaceRow row;
  row.offset = reader.Take<uint64_t>();
  row.expires_us = static_cast<int64_t>(reader.Take<uint64_t>());
  if (!reader.complete()) return std::nullopt;
  return row;
}

std::string EncodeDueKey(const DueKey& due) {
  std::string key(kDuePrefix);
  PutNumber(key, static_cast<uint64_t>(due.expires_us));
  PutNumber(key, due.topic);
  PutNumber(key, due.offset);
  return key;
}

std::optional<DueKey> DecodeDueKey(std::string_view key) {
  if (!key.starts_with(kDuePrefix)) return std::nullopt;
  BytesReader reader(key.substr(kDuePrefix.size()));
  DueKey due;
  due.expires_us = static_cast<int64_t>(reader.Take<uint64_t>());
  due.topic = reader.Take<uint64_t>();
  due.offset = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return due;
}

std::string JournalKey(uint64_t topic, core::Offset first) {
  std::string key = KeyOf(kJournalPrefix, topic);
  PutNumber(key, first);
  return key;
}

std::string EncodeJournal(std::string_view key, std::span<const JournalEntry> changes) {
  size_t size = kChecksumSize;
  for (const JournalEntry& change : changes) size += 8 + 8 + 4 + change.message.size();
  std::string out;
  out.reserve(size);
  for (const JournalEntry& change : changes) {
    PutNumber(out, change.offset);
    PutNumber(out, static_cast<uint64_t>(change.expires_us));
    PutNumber(out, static_cast<uint32_t>(change.message.size()));
    out += change.message;
  }
  return Seal(key, std::move(out));
}

std::optional<std::vector<JournalEntry>> DecodeJournal(std::string_view key,
                                                       std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  std::vector<JournalEntry> changes;
  do {
    JournalEntry& change = changes.emplace_back();
    change.offset = reader.Take<uint64_t>();
    change.expires_us = static_cast<int64_t>(reader.Take<uint64_t>());
    change.message = reader.TakeBytes(reader.Take<uint32_t>());
  } while (!reader.rest().empty());
  if (!reader.good()) return std::nullopt;
  return changes;
}

std::string EncodeNumber(std::string_view key, uint64_t number) {
  std::string out;
  PutNumber(out, number);
  return Seal(key, std::move(out));
}

std::optional<uint64_t> DecodeNumber(std::string_view key, std::string_view value) {
  const auto bytes = Unseal(key, value);
  if (!bytes) return std::nullopt;
  BytesReader reader(*bytes);
  const auto number = reader.Take<uint64_t>();
  if (!reader.complete()) return std::nullopt;
  return number;
}

}  // namespace belfry::store
